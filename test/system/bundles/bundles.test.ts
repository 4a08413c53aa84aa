/** A service keeps its guarantees however it is packaged, with the `lockstep` tarball as installed. */
import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { build } from 'esbuild';
import { npm, npmPackages, run, write } from '../../support/processes/installed-package.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { installPackage } from '../runtimes/install.ts';
import {
  assertBlockedTaskKeepsLock,
  assertDeathReleasesLock,
  assertJobStaysOnOneReplica,
  type Launch,
  openPlainStore,
  openStore,
} from './guarantees.ts';
import { service } from './service.ts';

const node = process.execPath;
const project = temporaryDirectory();
let bun = '';

before(async () => {
  bun = await installPackage('bun');
  const [tarball] = await npmPackages('https://git.example/team/lockstep');
  write(project, { 'package.json': '{ "type": "module" }', 'service.js': service });
  cpSync(tarball, join(project, 'lockstep.tgz'));
  await npm(['install', './lockstep.tgz'], project);
});

async function bundle(directory, format, options = {}) {
  const outfile = join(directory, format === 'esm' ? 'service.mjs' : 'service.cjs');
  const entryPoints = [join(project, 'service.js')];
  const all = { entryPoints, outfile, format, bundle: true, minify: true, platform: 'node' };
  const { warnings } = await build({ ...all, ...options });
  assert.deepEqual(warnings, []);
  return outfile;
}

function copyOfProject(directory) {
  cpSync(project, directory, { recursive: true });
  return join(directory, 'service.js');
}

async function installOldBun() {
  const directory = temporaryDirectory();
  write(directory, { 'package.json': '{}' });
  await npm(['install', '--ignore-scripts', '--no-audit', 'bun@1.3.14'], directory);
  const scope = join(directory, 'node_modules/@oven');
  return join(scope, readdirSync(scope).sort()[0], 'bin/bun');
}

/** Each returns the command that starts the service, after putting a release into the directory. */
const packagings = {
  'ES modules': async (directory) => [node, copyOfProject(directory)],
  CommonJS: async (directory) => {
    copyOfProject(directory);
    const file = await bundle(directory, 'cjs', { external: ['lockstep'] });
    return [node, '--no-experimental-require-module', file];
  },
  'a CommonJS bundle': async (directory) => [node, await bundle(directory, 'cjs')],
  'an ES module bundle': async (directory) => [node, await bundle(directory, 'esm')],
  Bun: async (directory) => [bun, copyOfProject(directory)],
  'an executable that Bun compiled': async (directory) => {
    const file = join(directory, 'service');
    await run(bun, ['build', '--compile', 'service.js', '--outfile', file], { cwd: project });
    return [file];
  },
};

for (const [name, pack] of Object.entries(packagings)) {
  describe(name, () => {
    let launch: Launch;
    before(async () => {
      const directory = temporaryDirectory();
      const [executable, ...args] = await pack(directory);
      launch = { executable, args, directory };
    });

    test('a job or a lock whose task blocks for three TTLs stays on one replica', async (t) => {
      const store = await openStore(t);
      await Promise.all([
        assertJobStaysOnOneReplica(store, launch),
        assertBlockedTaskKeepsLock(store, launch),
      ]);
    });

    test('a lock is released after kill -9, although its release was deleted', async (t) =>
      assertDeathReleasesLock(await openStore(t), launch));
  });
}

test('Bun 1.3, on which only the built-in ws connects, keeps the guarantees', async (t) => {
  const directory = temporaryDirectory();
  const launch = { executable: await installOldBun(), args: [copyOfProject(directory)], directory };
  const store = await openPlainStore(t);
  await assertJobStaysOnOneReplica(store, launch);
  await assertBlockedTaskKeepsLock(store, launch);
  await assertDeathReleasesLock(store, launch);
});

test('Bun runs a test cluster and a member', async () => {
  write(project, {
    'cluster.js': `
      import { Client } from 'lockstep';
      import { startMember } from 'lockstep/server';
      import { createTestCluster } from 'lockstep/server/testing';
      const cluster = await createTestCluster({ members: 3 });
      const simulated = cluster.client();
      await cluster.advanceUntil(simulated.put('a', 'simulated'));
      console.log((await cluster.advanceUntil(simulated.get('a'))).value);
      await cluster.close();
      const member = await startMember({ listen: '127.0.0.1:0', dataDir: process.argv[2] });
      const client = new Client({ endpoints: member.clientAddress });
      await client.put('a', 'real');
      console.log((await client.get('a')).value);
      await client.close();
      await member.close();`,
  });
  const { stdout } = await run(bun, ['cluster.js', temporaryDirectory()], { cwd: project });
  assert.equal(stdout, 'simulated\nreal\n');
});

test('the embedded script stays small, and the manual names its copy of ws', () => {
  const file = new URL('../../../client/dist/embedded-script.js', import.meta.url);
  assert.ok(statSync(file).size < 180_000, `${statSync(file).size} bytes`);
  const [, version] = /includes ws (\S+), under the MIT license/.exec(readFileSync(file, 'utf8'));
  const guide = readFileSync(new URL('../../../docs/guide/connect.md', import.meta.url), 'utf8');
  assert.ok(guide.includes(`\`ws\` ${version} (MIT license)`), `the guide must name ws ${version}`);
});
