import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { lockstep } from '../../support/command.ts';
import { FakeMember } from '../../support/members/fake-member.ts';
import { builtCommand, ended, spawnLockstep } from '../../support/processes/built-command.ts';
import { temporaryDirectory, until } from '../../support/processes/processes.ts';

interface Hooked {
  readonly process: ChildProcess;
  readonly folder: string;
  /** The lines that the command has appended to `$LOG`. */
  lines(): readonly string[];
  errors(): string;
  /** Resolves when `$LOG` has this line. */
  logged(line: string): Promise<unknown>;
}

/** Starts `watch` with a shell command that can append to `$LOG`. */
function hook(t: TestContext, options: readonly string[], script: string): Hooked {
  const folder = temporaryDirectory();
  const log = join(folder, 'log');
  const env = { LOG: log, FOLDER: folder, NODE: process.execPath, COMMAND: builtCommand };
  const child = spawnLockstep(['watch', ...options, '--', 'sh', '-c', script], env);
  t.after(() => child.kill('SIGKILL'));
  let errors = '';
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    errors += text;
  });
  const lines = () => (existsSync(log) ? readFileSync(log, 'utf8').trim().split('\n') : []);
  const logged = (line: string) =>
    until(`the command logs ${line}`, () => lines().includes(line), {
      describe: () => `${lines().join('\n')}\n${errors}`,
    });
  return { process: child, folder, lines, errors: () => errors, logged };
}

async function start(t: TestContext): Promise<FakeMember> {
  const member = await FakeMember.start();
  t.after(() => member.stop());
  return member;
}

test('watch --initial runs the command for the existing keys, and then for changes', async (t) => {
  const member = await start(t);
  member.put('a/1', 'x');
  member.put('a/2', 'y');
  const options = ['a/', '--prefix', '--initial', '--endpoints', member.address];
  const hooked = hook(t, options, 'echo "$LOCKSTEP_EVENT_TYPE $LOCKSTEP_KEY $(cat)" >> "$LOG"');
  await hooked.logged('put a/2 y');
  member.put('a/1', 'new');
  await hooked.logged('put a/1 new');
  hooked.process.kill('SIGINT');
  assert.equal(await ended(hooked.process), 0);
  assert.deepEqual(hooked.lines(), ['put a/1 x', 'put a/2 y', 'put a/1 new']);
});

test('watch --settle runs the command once for several changes', async (t) => {
  const member = await start(t);
  for (let at = 1; at <= 5; at++) member.put(`a/${at}`, 'old');
  const options = ['a/', '--prefix', '--initial', '--settle', '1s', '--endpoints', member.address];
  const hooked = hook(t, options, 'echo "$LOCKSTEP_KEY $(cat)" >> "$LOG"');
  await hooked.logged('a/5 old');
  for (let at = 1; at <= 12; at++) member.put(`a/${at}`, 'new');
  await hooked.logged('a/12 new');
  assert.deepEqual(hooked.lines(), ['a/5 old', 'a/12 new']);
});

test('watch --retry repeats a failed command with the latest value', async (t) => {
  const member = await start(t);
  member.put('a', 'first');
  const options = ['a', '--initial', '--retry', '--endpoints', member.address];
  const script = 'echo "$LOCKSTEP_VALUE" >> "$LOG"; test -e "$FOLDER/up"';
  const hooked = hook(t, options, script);
  await until('the command has run twice', () => hooked.lines().length >= 2);
  member.put('a', 'second');
  await hooked.logged('second');
  writeFileSync(join(hooked.folder, 'up'), '');
  const runs = hooked.lines().length;
  await until('the command has run again', () => hooked.lines().length > runs);
  hooked.process.kill('SIGINT');
  assert.equal(await ended(hooked.process), 0);
  assert.match(
    hooked.errors(),
    /for the put event on a at revision 2: exit code 1; retrying in 250 ms/,
  );
});

test('lockstep works in the command of a watch, with the endpoints of the watch', async (t) => {
  const member = await start(t);
  member.put('a', 'x');
  const options = ['a', '--initial', '--endpoints', member.address];
  const copy = '"$NODE" "$COMMAND" put copy "$LOCKSTEP_KEY" >> "$LOG" 2>&1';
  const hooked = hook(t, options, copy);
  await hooked.logged('OK');
  const [pair] = await member.pairs({ key: 'copy' });
  assert.equal(Buffer.from(pair?.value ?? []).toString(), 'a');
});

test('watch refuses options that contradict each other', async () => {
  for (const [options, message] of [
    [['--retry'], /--retry requires a command/],
    [['--settle', '1s'], /--settle requires a command/],
    [['--initial', '--rev', '2'], /--initial and --rev cannot be used together/],
    [['--retry', '--exit-on-error', '--', 'true'], /--retry and --exit-on-error cannot be used/],
    [['--settle', 'soon', '--', 'true'], /--settle is "soon"; it must be a duration/],
  ] as const) {
    const { exitCode, stderr } = await lockstep(['watch', 'a', ...options]);
    assert.equal(exitCode, 1);
    assert.match(stderr, message);
  }
});
