/**
 * The parts of `npm run release` that need no build. test/system/release/release.test.ts runs all
 * of it.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { billOfMaterials } from '../../../packaging/bill-of-materials.js';
import { builtExecutable } from '../../../packaging/build-package.js';
import {
  officialBuilds,
  sentinelFuse,
  whyUnmaintained,
} from '../../../packaging/contained-node.js';
import { mendLinks } from '../../../packaging/manual.js';
import { repositoryUrl } from '../../../packaging/repository.js';
import { run, write } from '../../support/processes/installed-package.ts';
import { onLinux } from '../../support/processes/on-linux.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';

const repository = 'https://git.example/team/lockstep';
const linuxOnly = onLinux('the Linux packages');
const neither = ['--without', 'deb', '--without', 'rpm'];

/** Returns the path of a program that prints this version, and contains this text. */
function nodeOf(version: string, text = sentinelFuse): string {
  const node = join(temporaryDirectory(), 'node');
  writeFileSync(node, `#!/bin/sh\n# ${text}\necho v${version}\n`, { mode: 0o755 });
  return node;
}

function script(name: string): string {
  return fileURLToPath(new URL(`../../../packaging/${name}`, import.meta.url));
}

/** Without npm on its PATH, a release that is not refused deletes nothing. */
function release(words: readonly string[]): Promise<unknown> {
  return run(process.execPath, [script('release.js'), ...words], environmentWith('patchelf'));
}

/**
 * Returns an environment whose only programs are these. They do nothing, and npm logs its calls to
 * stderr.
 */
function environmentWith(...programs: readonly string[]): { env: NodeJS.ProcessEnv } {
  const PATH = temporaryDirectory();
  for (const name of programs) {
    const body = name === 'npm' ? 'shift 2; echo "$@" >&2' : '';
    writeFileSync(join(PATH, name), `#!/bin/sh\n${body}\n`, { mode: 0o755 });
  }
  return { env: { PATH } };
}

test('the address of the repository is a web address without a password', () => {
  for (const remote of [
    `${repository}/`,
    'https://user:secret@git.example/team/lockstep.git',
    'git@git.example:team/lockstep.git',
    'ssh://git@git.example:2222/team/lockstep.git',
  ]) {
    assert.equal(repositoryUrl(remote), repository, remote);
  }
  for (const remote of ['', '/srv/lockstep', 'file:///srv/lockstep', 'https://git.example']) {
    assert.throws(() => repositoryUrl(remote), /it must be an HTTPS or SSH repository URL/, remote);
  }
});

test('a link to a file that is not packaged leads to the repository, or becomes its path', async () => {
  const kept = '[b](b.md#c) [web](https://b.example) [here](#d)\n```ts\nall[0](x);\n```\n';
  const mended = async (url?: string) => {
    const folder = temporaryDirectory();
    write(folder, {
      'a.md': `${kept}[the log](../src/wal.ts) [\`wal.ts\`](../src/wal.ts)`,
      'b.md': '',
    });
    await mendLinks(join(folder, 'a.md'), 'docs/a.md', url);
    return readFileSync(join(folder, 'a.md'), 'utf8').replace(/blob\/\w+/g, 'blob/COMMIT');
  };
  assert.equal(await mended(), `${kept}the log (\`src/wal.ts\`) \`src/wal.ts\``);
  const far = `(${repository}/blob/COMMIT/src/wal.ts)`;
  assert.equal(await mended(repository), `${kept}[the log]${far} [\`wal.ts\`]${far}`);
});

test(
  'before it builds anything, each script asks for an official Node instead of one that is a shared library',
  linuxOnly,
  async () => {
    const node = nodeOf('24.1.0', 'a small program that loads libnode.so');
    const options = environmentWith('npm', 'dpkg-deb', 'rpmbuild', 'patchelf');
    for (const name of ['executable.js', 'deb.js', 'linux-packages.js']) {
      await assert.rejects(run(process.execPath, [script(name), '--node', node], options), {
        code: 1,
        stdout: '',
        stderr: `${node} cannot be used to build a single executable, which requires an official Node build.\n${officialBuilds}\n`,
      });
    }
  },
);

test('a package script reports a missing tool before it builds anything', async () => {
  for (const name of ['rpm.js', 'linux-packages.js']) {
    await assert.rejects(
      run(process.execPath, [script(name)], environmentWith('npm', 'dpkg-deb')),
      {
        code: 1,
        stdout: '',
        stderr: 'rpmbuild is not installed; on Debian, run "apt-get install rpm"\n',
      },
    );
  }
});

test(
  'build:packages builds the project and the executable once, and gives it to each package',
  linuxOnly,
  async () => {
    const node = nodeOf('24.1.0');
    const words = [script('linux-packages.js'), '--node', node];
    const { stderr } = await run(
      process.execPath,
      words,
      environmentWith('npm', 'dpkg-deb', 'rpmbuild', 'patchelf'),
    );
    assert.deepEqual(stderr.trim().split('\n'), [
      'build --',
      `build:executable -- --node ${node}`,
      ...['deb', 'rpm', 'archive'].map(
        (kind) => `build:${kind} -- --executable ${builtExecutable}`,
      ),
    ]);
  },
);

test('the bill of materials has Node and the libraries of all bundles, and none of the tests', async () => {
  const { components } = await billOfMaterials({ name: 'lockstep', version: '1.0.0' }, '24.1.0');
  const [node, ...libraries] = components;
  assert.equal(node.purl, 'pkg:generic/node@24.1.0');
  const names = libraries.map(({ name }) => name);
  for (const name of ['ws', 'commander', 'lit-html', 'sonic-boom'])
    assert.ok(names.includes(name), name);
  for (const name of ['etcd3', 'ioredis', 'esbuild']) assert.ok(!names.includes(name), name);
  assert.deepEqual(
    libraries.filter(({ licenses, hashes }) => !licenses || !hashes),
    [],
  );
});

test(
  'a release with a wrong option or without a tool is refused before it deletes the build',
  linuxOnly,
  async () => {
    for (const [words, message] of [
      [[], /^dpkg-deb is not installed; .* npm run release -- --without deb\n$/],
      [['--without', 'npm'], /^--without is "npm"; it must be deb or rpm\n$/],
      [
        [...neither, '--node', '/dev/null'],
        /^--node is "\/dev\/null", which is not a working Node executable\n$/,
      ],
      [
        [...neither, '--node', nodeOf('24.1.0', 'libnode.so')],
        /cannot be used to build a single executable/,
      ],
      [[...neither, '--repository', 'here'], /^--repository is "here"/],
      [['--upload'], /^Unknown option '--upload'/],
    ] as const) {
      await assert.rejects(release(words), { code: 1, stdout: '', stderr: message });
    }
  },
);

test('a Node is maintained until its end of life, and one without a known end is not', () => {
  const on = (day: string, version: string) => whyUnmaintained(version, new Date(`${day}T23:00Z`));
  assert.equal(on('2026-04-30', '20.20.2'), undefined);
  assert.equal(
    on('2026-05-01', '20.20.2'),
    'Node 20.20.2 reached end of life on 2026-04-30 and no longer receives security updates',
  );
  assert.equal(on('2026-12-01', '24.1.0'), undefined);
  assert.match(on('2026-12-01', '25.1.0') ?? '', /reached end of life on 2026-06-01/);
  assert.match(on('2026-12-01', '99.0.0') ?? '', /has no end-of-life date in packaging\//);
});

test(
  'a release refuses a Node after its end of life, unless it is told to accept it',
  linuxOnly,
  async () => {
    const words = [...neither, '--node', nodeOf('21.7.3')];
    await assert.rejects(release(words), {
      code: 1,
      stdout: '',
      stderr:
        /^Node 21\.7\.3 reached end of life on 2024-06-01 and .*\n.* https:\/\/nodejs\.org\/dist\/.*\n {2}-- --node .*\n.* -- --unmaintained\n$/,
    });
    await assert.rejects(release([...words, '--unmaintained']), {
      stdout: 'npm run clean\n',
      stderr: '"npm run clean" failed\n',
    });
  },
);
