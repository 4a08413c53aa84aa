import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { Client } from '@lockstep/client';
import { Program } from '../../support/processes/processes.ts';
import { planMembers, serveArguments } from '../../support/processes/real-cluster.ts';

const filesMax = 200;

test('a member can still write its files when clients use up all other file descriptors', async (t) => {
  const [plan] = await planMembers(1);
  assert.ok(plan !== undefined);
  const member = new Program(serveArguments(plan), { openFilesMax: filesMax });
  t.after(() => member.kill('SIGKILL'));
  await member.serving;
  await using client = new Client({ endpoints: plan.clientAddress });
  await client.put('first', '1');

  const port = Number(plan.clientAddress.split(':').at(-1));
  const crowd = Array.from({ length: 2 * filesMax }, () => connect(port, '127.0.0.1'));
  t.after(() => {
    for (const socket of crowd) socket.destroy();
  });
  const closed = crowd.map((socket) => {
    socket.on('error', () => {});
    socket.write(`GET /v1/watch?key=a HTTP/1.1\r\nhost: ${plan.clientAddress}\r\n\r\n`);
    return new Promise((resolve) => socket.resume().once('close', resolve));
  });
  // The member closes new connections once it has reached its limit.
  await Promise.race(closed);

  // Fills several log segments, and causes a snapshot.
  for (let at = 0; at < 40; at++) await client.put('key', 'x'.repeat(100_000));
  assert.equal(member.exit, undefined, member.describe());
});
