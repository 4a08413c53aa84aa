import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { FakeRoot } from '../../../test/support/fake-root.ts';
import type { Need } from '../../agent/host.ts';
import { PolicyError } from '../../policy/policy-error.ts';
import {
  askAll,
  autoSources,
  parseSource,
  type Source,
  sourceForms,
} from './builtin-reboot-sources.ts';

const no = { needed: 'no' };
const signal = new AbortController().signal;

function ask(root: FakeRoot, ...texts: string[]): Promise<Need> {
  const context = { root: root.path, env: root.env, timeoutMs: 60_000, signal };
  return askAll(texts.map(parseSource), context);
}

async function whyUnknown(answer: Promise<Need>): Promise<string> {
  const need = await answer;
  assert.equal(need.needed, 'unknown');
  return 'why' in need ? need.why : '';
}

test('the debian source returns yes when its file exists, with the distinct packages as the reason', async (t) => {
  const root = new FakeRoot(t);
  assert.deepEqual(await ask(root, 'debian'), no);
  root.write('run/reboot-required', '*** System restart required ***\n');
  assert.deepEqual(await ask(root, 'debian'), { needed: 'yes', reason: '/run/reboot-required' });
  root.write('run/reboot-required.pkgs', 'linux-image-6.1\nlibc6\nlinux-image-6.1\n');
  const reason = '/run/reboot-required: linux-image-6.1, libc6';
  assert.deepEqual(await ask(root, 'debian'), { needed: 'yes', reason });
});

test('the debian source truncates a long list of packages', async (t) => {
  const root = new FakeRoot(t);
  root.write('run/reboot-required');
  root.write('run/reboot-required.pkgs', Array.from({ length: 14 }, (_, n) => `p${n}`).join('\n'));
  const need = await ask(root, 'debian');
  assert.match(need.needed === 'yes' ? need.reason : '', /: p0, p1, .*p9 and 4 more$/);
});

test('the suse source returns the kind of reboot from either path', async (t) => {
  const root = new FakeRoot(t);
  assert.deepEqual(await ask(root, 'suse'), no);
  root.write('var/run/reboot-needed', 'kexec\n');
  const older = { needed: 'yes', reason: '/var/run/reboot-needed: kexec' };
  assert.deepEqual(await ask(root, 'suse'), older);
  root.write('run/reboot-needed', 'soft-reboot\n');
  const newer = { needed: 'yes', reason: '/run/reboot-needed: soft-reboot' };
  assert.deepEqual(await ask(root, 'suse'), newer);
});

test('a source returns unknown when its path is not a regular file', async (t) => {
  const root = new FakeRoot(t);
  mkdirSync(join(root.path, 'run/reboot-required'), { recursive: true });
  root.pipe('run/reboot-needed');
  assert.match(await whyUnknown(ask(root, 'debian')), /not a regular file/);
  assert.match(await whyUnknown(ask(root, 'suse')), /not a regular file/);
});

test('the needs-restarting source returns yes for exit code 1, no for 0, otherwise unknown', async (t) => {
  const root = new FakeRoot(t);
  const says = (script: string) => {
    root.program('needs-restarting', script);
    return ask(root, 'needs-restarting');
  };
  const yes = { needed: 'yes', reason: 'needs-restarting -r' };
  assert.deepEqual(await says('echo Reboot is required; exit 1'), yes);
  assert.deepEqual(await says('echo Reboot is required; echo slow mirror >&2; exit 1'), yes);
  assert.deepEqual(await says('exit 0'), no);
  assert.match(await whyUnknown(says('exit 2')), /exit code 2/);
  assert.match(await whyUnknown(says('exit 127')), /exit code 127/);
  assert.match(await whyUnknown(says('kill -SEGV $$')), /signal SIGSEGV/);
  assert.deepEqual(new Set(root.callsOf('needs-restarting')), new Set(['-q -r', '-r']));
});

test('the needs-restarting source also asks a program that has no -q', async (t) => {
  const root = new FakeRoot(t);
  root.program('needs-restarting', '[ "$1" = -q ] && exit 2; exit 0');
  assert.deepEqual(await ask(root, 'needs-restarting'), no);
  root.program('needs-restarting', '[ "$1" = -q ] && exit 2; echo Reboot is suggested; exit 1');
  assert.equal((await ask(root, 'needs-restarting')).needed, 'yes');
});

test('the needs-restarting source returns unknown when dnf fails with exit code 1', async (t) => {
  const root = new FakeRoot(t);
  // subscription-manager prints this line in each run that is not quiet.
  const plugin = '[ "$1" = -q ] || echo "Updating Subscription Management repositories."';
  root.program('needs-restarting', `${plugin}; echo "Error: disk full" >&2; exit 1`);
  assert.match(await whyUnknown(ask(root, 'needs-restarting')), /exit code 1: Error: disk full/);
  root.program('needs-restarting', 'exit 1');
  assert.match(await whyUnknown(ask(root, 'needs-restarting')), /exit code 1/);
});

test('the needs-restarting source returns unknown when the program is not installed or hangs', async (t) => {
  const root = new FakeRoot(t);
  const source = parseSource('needs-restarting');
  const context = { root: root.path, env: root.bareEnv, timeoutMs: 60_000, signal };
  assert.match(await whyUnknown(source.ask(context)), /program "needs-restarting" not found/);
  root.program('needs-restarting', 'sleep 60');
  const short = { ...context, env: root.env, timeoutMs: 50 };
  assert.match(await whyUnknown(source.ask(short)), /timeout after 50 ms/);
});

test('the rpm-ostree source returns yes for exit code 77, no for 0, otherwise unknown', async (t) => {
  const root = new FakeRoot(t);
  const says = (script: string) => {
    root.program('rpm-ostree', script);
    return ask(root, 'rpm-ostree');
  };
  assert.equal((await says('exit 77')).needed, 'yes');
  assert.deepEqual(await says('exit 0'), no);
  assert.match(await whyUnknown(says('echo no daemon >&2; exit 1')), /exit code 1: no daemon/);
  assert.deepEqual(new Set(root.callsOf('rpm-ostree')), new Set(['status --pending-exit-77']));
});

test('a command source returns yes for exit code 0, no for 1, otherwise unknown', async (t) => {
  const root = new FakeRoot(t);
  const yes = { needed: 'yes', reason: 'kernel 6.2' };
  assert.deepEqual(await ask(root, 'command:echo; echo kernel 6.2; echo more'), yes);
  assert.deepEqual(await ask(root, 'command:true'), {
    needed: 'yes',
    reason: '"true" exited with 0',
  });
  assert.deepEqual(await ask(root, 'command:false'), no);
  assert.match(await whyUnknown(ask(root, 'command:exit 2')), /exit code 2/);
  assert.match(
    await whyUnknown(ask(root, 'command:no-such-program')),
    /exit code 127: .*not found/,
  );
  assert.match(await whyUnknown(ask(root, 'command:kill -9 $$')), /signal SIGKILL/);
});

test('a file source returns yes when the file exists, with its first line', async (t) => {
  const root = new FakeRoot(t);
  assert.deepEqual(await ask(root, 'file:/etc/reboot-me'), no);
  root.write('etc/reboot-me', '');
  assert.deepEqual(await ask(root, 'file:/etc/reboot-me'), {
    needed: 'yes',
    reason: '/etc/reboot-me',
  });
  root.write('etc/reboot-me', 'firmware\nmore');
  const reason = '/etc/reboot-me: firmware';
  assert.deepEqual(await ask(root, 'file:/etc/reboot-me'), { needed: 'yes', reason });
});

test('askAll prefers yes to unknown, and unknown to no', async (t) => {
  const root = new FakeRoot(t);
  const [yes1, yes2] = ['command:echo a', 'command:echo b'];
  const [noOne, doubt1, doubt2] = ['command:exit 1', 'command:exit 7', 'command:exit 8'];
  assert.deepEqual(await ask(root, noOne, doubt1, yes1, yes2), { needed: 'yes', reason: 'a; b' });
  const why = await whyUnknown(ask(root, doubt1, noOne, doubt2));
  assert.equal(why, '"exit 7": exit code 7; "exit 8": exit code 8');
  assert.deepEqual(await ask(root, noOne, noOne), no);
  assert.match(await whyUnknown(ask(root)), /no source/);
});

test('askAll returns unknown when a source rejects', async (t) => {
  const root = new FakeRoot(t);
  const broken: Source = { name: 'ours', ask: () => Promise.reject(new Error('out of luck')) };
  const context = { root: root.path, env: root.env, timeoutMs: 1_000, signal };
  assert.match(await whyUnknown(askAll([broken], context)), /ours: .*out of luck/);
});

test('autoSources selects sources by the programs and files of the host', async (t) => {
  const root = new FakeRoot(t);
  const names = async () =>
    (await autoSources({ root: root.path, env: root.bareEnv })).map(({ name }) => name);
  assert.deepEqual(await names(), ['debian', 'suse', 'replaced-libraries']);
  root.program('needs-restarting', 'exit 0');
  assert.deepEqual(await names(), ['debian', 'suse', 'needs-restarting', 'replaced-libraries']);
  root.write('run/ostree-booted');
  assert.deepEqual(await names(), ['debian', 'suse', 'rpm-ostree']);
});

test('parseSource returns a source with the given name', () => {
  for (const text of [
    'debian',
    'suse',
    'needs-restarting',
    'rpm-ostree',
    'command:a b',
    'file:/a',
  ]) {
    assert.equal(parseSource(text).name, text);
  }
});

test('parseSource throws with the valid formats when a source is invalid', () => {
  for (const text of ['', 'ubuntu', 'Debian', 'commands:x']) {
    assert.throws(
      () => parseSource(text),
      (error: Error) =>
        error instanceof PolicyError && sourceForms.every((form) => error.message.includes(form)),
      text,
    );
  }
  assert.throws(() => parseSource('command: '), /needs a command/);
  assert.throws(() => parseSource('file:etc/x'), /absolute path after the colon, not "etc\/x"/);
});

test('links are followed within the root, as on the host', async (t) => {
  const root = new FakeRoot(t);
  root.write('run/needed');
  root.write('var/other');
  const links = { 'var/run': '/run', up: '../../../var/run', loop: '/loop' };
  for (const [path, target] of Object.entries(links)) symlinkSync(target, join(root.path, path));
  for (const path of ['/var/run/needed', '/up/needed', '/var/run/../var/other']) {
    assert.deepEqual(await ask(root, `file:${path}`), { needed: 'yes', reason: path });
  }
  assert.deepEqual(await ask(root, 'file:/var/run/other'), no);
  assert.match(await whyUnknown(ask(root, 'file:/loop')), /too many levels of symbolic links/);
});

test('a file source cannot tell if the root does not exist', async (t) => {
  const root = new FakeRoot(t);
  const context = { root: join(root.path, 'missing'), env: root.env, timeoutMs: 60_000, signal };
  assert.match(
    await whyUnknown(askAll([parseSource('debian')], context)),
    /directory .* does not exist/,
  );
});
