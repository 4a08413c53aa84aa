/** After an outage, a client deletes the queue entries that it may have written, and no others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Session } from '@lockstep/client';
import { AllOf, Mutex } from '@lockstep/locks';
import { QueueEntry, waitsBehind } from '@lockstep/locks/internal';
import { createTestCluster } from '@lockstep/server/testing';

const rules = {
  prefix: 'a/',
  scope: 'a/',
  value: () => '',
  ...waitsBehind({ queues: ['a/'], kind: 'mutex' }),
};

/** Returns a session on the leader, and the puts and deletes that its client sends from now on. */
async function observedSession(cluster, options = {}) {
  const { dial } = cluster.clientOptions();
  const [puts, deletes] = [[], []];
  const client = cluster.client({
    endpoints: cluster.leader.address,
    learnEndpoints: false,
    dial(url, handler) {
      const transport = dial(url, handler);
      return {
        send(frames) {
          puts.push(...frames.filter((frame) => frame.includes('kv.put')));
          deletes.push(...frames.filter((frame) => frame.includes('deleteRange')));
          transport.send(frames);
        },
        close: () => transport.close(),
      };
    },
    ...options,
  });
  const session = await cluster.advanceUntil(Session.open(client, { ttl: 120 }));
  await cluster.advanceUntil(new Mutex(session, 'a').run(() => {}));
  assert.deepEqual([puts.splice(0).length, deletes.splice(0).length], [1, 1]);
  return { session, puts, deletes };
}

function abortedAfter(cluster, ms) {
  const caller = new AbortController();
  cluster.clock.after(ms, () => caller.abort(new Error('the caller has left')));
  return caller.signal;
}

const requests = {
  'a timeout': [
    (session) => new Mutex(session, 'a').acquire({ timeoutMs: 500 }),
    { name: 'DeadlineError', waitedFor: 'store' },
  ],
  'an abort': [
    (session, cluster) =>
      new AllOf([new Mutex(session, 'a'), new Mutex(session, 'b')]).acquire({
        signal: abortedAfter(cluster, 500),
      }),
    /the caller has left/,
  ],
  'the deadline of a call': [
    (session) => QueueEntry.take(session, [rules], { timeoutMs: 500 }),
    { name: 'UnavailableError' },
  ],
  'an earlier abort': [
    (session) => QueueEntry.take(session, [rules], { signal: AbortSignal.abort() }),
    { name: 'AbortError' },
  ],
};

for (const [ending, [request, expected]] of Object.entries(requests)) {
  test(`an entry that was never sent needs no delete after ${ending}`, async () => {
    await using cluster = await createTestCluster({ members: 1, networkDelayMs: 1 });
    const { session, deletes } = await observedSession(cluster);
    cluster.kill('a');
    await cluster.advance(100);
    await assert.rejects(cluster.advanceUntil(request(session, cluster)), expected);
    cluster.restart('a');
    await cluster.advance(30_000);
    assert.deepEqual(deletes, []);
    await cluster.advanceUntil(new Mutex(session, 'a').acquire({ timeoutMs: 500 }));
  });
}

test('without a quorum, only the entries that reached the member need a delete', async () => {
  await using cluster = await createTestCluster({ members: 3, networkDelayMs: 1 });
  const { session, puts, deletes } = await observedSession(cluster);
  const followers = cluster.members.filter(({ isLeader }) => !isLeader);
  for (const { name } of followers) cluster.kill(name);
  await cluster.advance(5_000);
  // The member holds on to its requests, so the rest wait in the client for an in-flight slot.
  const signal = abortedAfter(cluster, 500);
  const waits = Array.from({ length: 300 }, (_, at) =>
    assert.rejects(new Mutex(session, `user-${at}`).acquire({ signal }), /the caller has left/),
  );
  await cluster.advanceUntil(Promise.all(waits));
  assert.equal(session.client.isConnected, true);
  for (const { name } of followers) cluster.restart(name);
  await cluster.advance(10_000);
  const locksIn = (frames) => new Set(frames.map((frame) => /user-\d+/.exec(frame)[0]));
  assert.ok(puts.length > 0 && puts.length < 300, `${puts.length} puts`);
  assert.deepEqual(locksIn(deletes), locksIn(puts));
});

test('an entry that the client had no room for needs no delete', async () => {
  await using cluster = await createTestCluster({ members: 1, networkDelayMs: 1 });
  const { session, deletes } = await observedSession(cluster, { waitingCallsMax: 1 });
  cluster.kill('a');
  await cluster.advance(100);
  const waiting = new Mutex(session, 'a').acquire();
  await assert.rejects(new Mutex(session, 'b').acquire(), { name: 'BusyError' });
  cluster.restart('a');
  await cluster.advanceUntil(waiting);
  await cluster.advance(30_000);
  assert.deepEqual(deletes, []);
});

test('an entry whose response was lost with the connection is deleted', async () => {
  await using cluster = await createTestCluster({ members: 1, networkDelayMs: 10 });
  const { session } = await observedSession(cluster);
  const { revision } = cluster.leader;
  const request = new Mutex(session, 'a').acquire({ timeoutMs: 500 });
  await cluster.advanceUntil(() => cluster.leader.revision > revision);
  cluster.cutClients('a', 'refused');
  await assert.rejects(cluster.advanceUntil(request), { name: 'DeadlineError' });
  assert.equal(session.client.isConnected, false);
  cluster.restoreClients();
  await cluster.advanceUntil(new Mutex(cluster.client(), 'a').acquire({ timeoutMs: 10_000 }));
});
