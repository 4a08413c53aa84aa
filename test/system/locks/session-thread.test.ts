import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { MemberProcess, planMembers } from '../../support/processes/real-cluster.ts';

/**
 * Uses the built package: a loader for TypeScript sources does not work in the session's thread.
 */
const program = `
(async () => {
const { Client, Session } = await import('@lockstep/client');
const { setTimeout: sleep } = await import('node:timers/promises');
const auth = async () => ({ name: 'ada', password: 'not checked' });
const client = new Client({ endpoints: process.argv[1], auth });
const thread = await Session.open(client, { ttl: 4, keepAlive: 'worker' });
await client.put('thread', '1', { lease: thread.leaseId });
const loop = await Session.open(client, { ttl: 4 });
const losses = [];
thread.lost.addEventListener('abort', () => losses.push(thread.lost.reason.name));
const nameOf = (session) => { try { session.assertValid(); return 'valid'; } catch (e) { return e.name; } };
await sleep(1_000);
Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1.5 * thread.ttlMs);
const blocked = { thread: nameOf(thread), loop: nameOf(loop), loopMs: loop.remainingMs() };
await sleep(500);
const later = { thread: nameOf(thread), key: (await client.get('thread'))?.value, losses: [...losses] };
await thread.close();
const closed = { key: (await client.get('thread'))?.value ?? 'gone', losses };
await client.close();
console.log(JSON.stringify({ blocked, later, closed }));
})();
`;

/** Returns what a program prints, which gets the address of a member. */
async function resultOf(t: TestContext, source: string): Promise<unknown> {
  const [plan] = await planMembers(1);
  const member = new MemberProcess(plan ?? assert.fail());
  t.after(() => member.kill());
  member.start();
  await member.ready();
  const parameters = ['-e', source, member.address];
  const cwd = fileURLToPath(new URL('../..', import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, parameters, {
    cwd,
    timeout: 120_000,
  });
  return JSON.parse(stdout);
}

test('a session with a worker survives an event loop that is blocked for longer than its TTL, and a session without a worker reports its loss', async (t) => {
  assert.deepEqual(await resultOf(t, program), {
    blocked: { thread: 'valid', loop: 'LeaseLostError', loopMs: 0 },
    later: { thread: 'valid', key: '1', losses: [] },
    closed: { key: 'gone', losses: ['ClosedError'] },
  });
});

const freedProgram = `
(async () => {
const { Client } = await import('@lockstep/client');
const { Mutex } = await import('@lockstep/locks');
const client = new Client({ endpoints: process.argv[1] });
const options = { ttl: 3, keepAlive: 'worker' };
const other = await new Mutex(client, 'other', options).acquire();
const { spawn } = await import('node:child_process');
const error = await new Mutex(client, 'a', options).run((lock) => {
  const free = \`(async () => {
    const { Client } = await import('@lockstep/client');
    const { freeLock, inspectMutex } = await import('@lockstep/locks');
    const client = new Client({ endpoints: process.argv[1] });
    await freeLock(client, (await inspectMutex(client, 'a')).holder, { by: 'ann' }).finally(() => client.close());
  })()\`;
  spawn(process.execPath, ['-e', free, process.argv[1]]);
  for (let turn = 0; turn < 200; turn++) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
    lock.assertHeld();
  }
}).catch((error) => error.message);
console.log(JSON.stringify({ error, other: other.endedBy ?? 'held' }));
await client.close();
})();
`;

test('a holder with a worker learns that its lock was freed, although its event loop is blocked', async (t) => {
  assert.deepEqual(await resultOf(t, freedProgram), {
    error: 'the lock was lost: it was forcibly released by ann (while the task was running)',
    other: 'held',
  });
});

const newPasswordProgram = `
(async () => {
const { Auth, Client, Session } = await import('@lockstep/client');
const { setTimeout: sleep } = await import('node:timers/promises');
let password = 'old';
const client = new Client({ endpoints: process.argv[1], auth: () => ({ name: 'root', password }) });
const auth = new Auth(client);
await auth.addUser('root', password);
await auth.grantRole('root', 'root');
await auth.enable();
const session = await Session.open(client, { keepAlive: 'worker' });
await client.put('mine', '1', { lease: session.leaseId });
await auth.changePassword('root', 'new');
password = 'new';
await sleep(1.2 * session.ttlMs);
console.log(JSON.stringify({ isLost: session.lost.aborted }));
await client.close();
})();
`;

test('a session with a worker outlives a change of the password', async (t) => {
  assert.deepEqual(await resultOf(t, newPasswordProgram), { isLost: false });
});

const pipeProgram = `
(async () => {
const { Client } = await import('@lockstep/client');
const { Mutex } = await import('@lockstep/locks');
const { writeFileSync } = await import('node:fs');
const client = new Client({ endpoints: process.argv[1] });
await new Mutex(client, 'a').run(() => writeFileSync(1, JSON.stringify('x'.repeat(1_000_000))));
await client.close();
})();
`;

test('a synchronous write to a pipe is complete, although a lock has started the thread', async (t) => {
  assert.equal((await resultOf(t, pipeProgram)).length, 1_000_000);
});
