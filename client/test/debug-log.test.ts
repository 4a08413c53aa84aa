import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startMember } from '../../test/support/members/clients.ts';
import { runScript } from '../../test/support/processes/script-process.ts';

test('NODE_DEBUG=lockstep logs connections, sessions, watches and waits, without credentials', async (t) => {
  const member = await startMember(t);
  const script = `
import { Client, Session } from '@lockstep/client';
import { Mutex } from '@lockstep/locks';
const endpoints = 'ws://user:secret@${member.address}/v1/ws?token=secret';
const client = new Client({ endpoints, learnEndpoints: false, auth: { name: 'ada', password: 'secret' } });
await client.watch('a').started;
const [one, two] = [await Session.open(client), await Session.open(client)];
const held = await new Mutex(one, 'nightly').acquire();
const waiting = new Mutex(two, 'nightly').acquire({ onQueued: () => held.release() });
await (await waiting).release();
await client.close();
`;
  const logged = await runScript(t, script, ['/usr/bin/env', 'NODE_DEBUG=lockstep']);
  assert.equal(logged.code, 0, logged.err);
  const { host } = new URL(`ws://${member.address}`);
  for (const line of [
    `connection state=connected endpoint=ws://${host}/v1/ws`,
    'session change=granted leaseId=',
    'watch change=running',
    'lock change=waiting queue=nightly/ behind=nightly/',
    'lock change=waited queue=nightly/',
    'session change=closed',
  ]) {
    assert.ok(logged.err.includes(line), `${line} is not in ${logged.err}`);
  }
  assert.doesNotMatch(logged.err, /secret/);
  assert.equal((await runScript(t, script)).err, '');
});
