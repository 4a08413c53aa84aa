import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { projectWith, run } from '../../support/installed-package.ts';

const program = `
import { Client } from 'lockstep/client';
import { startMember } from 'lockstep/server';
const member = await startMember({ listen: '127.0.0.1:0' });
const client = new Client({ endpoints: member.clientAddress });
await client.put('a', 'b');
console.log((await client.get('a')).value);
await client.close();
await member.stop();
`;

test('the git URL of the repository installs the command and the libraries', async () => {
  const repository = fileURLToPath(new URL('../../..', import.meta.url));
  const project = await projectWith(`git+file://${repository}`, { 'put.mjs': program });
  const { stdout: version } = await run('node_modules/.bin/lockstep', ['--version'], {
    cwd: project,
  });
  assert.match(version, /^\d+\.\d+\.\d+\n$/);
  const { stdout } = await run(process.execPath, ['put.mjs'], { cwd: project });
  assert.equal(stdout, 'b\n');
});
