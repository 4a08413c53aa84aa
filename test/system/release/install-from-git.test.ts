import assert from 'node:assert/strict';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { installEnvironment } from '../../runner/environment.ts';
import {
  assertNotDoubled,
  bytesIn,
  npm,
  projectWith,
  run,
  usualPackageBytes,
  write,
} from '../../support/processes/installed-package.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { assertCliComplete } from '../support/packaged-cli.ts';

const program = `
import { Client, Mutex } from 'lockstep';
import { startMember } from 'lockstep/server';
const member = await startMember({ listen: '127.0.0.1:0' });
const client = new Client({ endpoints: member.clientAddress });
await new Mutex(client, 'nightly').run(() => client.put('a', 'b'));
console.log((await client.get('a')).value);
await client.close();
await member.close();
`;

const repository = resolve(fileURLToPath(import.meta.url), '../../../..');
const url = `git+file://${repository}`;

async function assertWorks(project: string): Promise<void> {
  const { stdout: version } = await run('node_modules/.bin/lockstep', ['--version'], {
    cwd: project,
  });
  assert.match(version, /^\d+\.\d+\.\d+\n$/);
  write(project, { 'put.mjs': program });
  const { stdout } = await run(process.execPath, ['put.mjs'], { cwd: project });
  assert.equal(stdout, 'b\n');
  const builtConsole = pathToFileURL(
    `${project}/node_modules/lockstep/dist/lib/server/dist/console/`,
  );
  await assertCliComplete(join(project, 'node_modules/.bin/lockstep'), builtConsole);
  assertNotDoubled(bytesIn(join(project, 'node_modules/lockstep/')), usualPackageBytes);
}

test('npm installs the CLI and the libraries from the git URL, without a warning', async () => {
  const project = temporaryDirectory();
  write(project, { 'package.json': '{}' });
  const { stderr } = await npm(['install', '--no-audit', '--no-fund', url], project);
  // npm says this of every Git URL.
  assert.equal(stderr.replace(/.*skipping integrity check.*\n/, ''), '');
  await assertWorks(project);
});

test('pnpm installs the CLI and the libraries from the git URL', async () => {
  const pnpm = join(await projectWith('pnpm@12'), 'node_modules/.bin/pnpm');
  const { stdout: commit } = await run('git', ['rev-parse', 'HEAD'], { cwd: repository });
  const source = `${url}#${commit.trim()}`;
  const project = temporaryDirectory();
  write(project, {
    'package.json': '{}',
    'pnpm-workspace.yaml': `allowBuilds: { "lockstep@${source}": true }`,
  });
  const options = { cwd: project, env: installEnvironment() };
  await run(pnpm, ['add', '--store-dir', temporaryDirectory(), source], options);
  await assertWorks(project);
});
