import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { tracingChannel } from 'node:diagnostics_channel';
import { type TestContext, test } from 'node:test';
import { ClosedError, DeadlineError, Session, type TracedWait } from '@lockstep/client';
import { acquireAll, LockLostError, Mutex, RwLock, Semaphore } from '@lockstep/locks';
import { createTestCluster } from '@lockstep/server/testing';
import { startCluster } from '../../../test/support/contests/contenders.ts';

/** Returns the waits that have begun, and the lines of those that have ended. */
function recordWaits(t: TestContext): { readonly begun: TracedWait[]; readonly ended: string[] } {
  const [begun, ended] = [[] as TracedWait[], [] as string[]];
  const failed = new Set<unknown>();
  const subscribers = {
    start: (wait: unknown) => void begun.push(wait as TracedWait),
    asyncEnd: (message: unknown) => {
      const { kind, name, outcome, durationMs = 0, error } = message as TracedWait;
      assert.ok(begun.includes(message as TracedWait));
      assert.equal(failed.has(message), error !== undefined);
      ended.push(`${kind} ${name} ${outcome} after ${Math.floor(durationMs / 1_000)} s`);
    },
    error: (message: unknown) => void failed.add(message),
    end: () => {},
    asyncStart: () => {},
  };
  const channel = tracingChannel('lockstep.wait');
  channel.subscribe(subscribers);
  t.after(() => channel.unsubscribe(subscribers));
  return { begun, ended };
}

test('lockstep.wait reports each wait with its duration and outcome, also for free locks', async (t) => {
  await using cluster = await createTestCluster();
  const [one, two] = [await Session.open(cluster.client()), await Session.open(cluster.client())];
  const { begun, ended } = recordWaits(t);
  const held = await new Mutex(one, 'a').acquire();
  assert.equal(await new Mutex(two, 'a').tryAcquire(), undefined);
  const late = assert.rejects(new Mutex(two, 'a').acquire({ timeoutMs: 2_500 }), DeadlineError);
  const next = new Mutex(two, 'a').acquire();
  await cluster.advance(3_200);
  await late;
  assert.deepEqual(
    begun.map(({ outcome }) => outcome),
    ['acquired', 'taken', 'timeout', undefined],
  );
  await held.release();
  await cluster.advanceUntil(next, 1_000);
  await new Semaphore(one, 'gpu', { limit: 1 }).acquire();
  await new RwLock(one, 'catalog').read.acquire();
  await acquireAll([new Mutex(one, 'b'), new Mutex(one, 'c')]);
  assert.deepEqual(ended, [
    'mutex a acquired after 0 s',
    'mutex a taken after 0 s',
    'mutex a timeout after 2 s',
    'mutex a acquired after 3 s',
    'semaphore gpu acquired after 0 s',
    'rwlock catalog acquired after 0 s',
    'several b, c acquired after 0 s',
  ]);
});

test('lockstep.wait tells why a wait for a lock has failed', async (t) => {
  await using cluster = await createTestCluster();
  const [one, two] = [await Session.open(cluster.client()), await Session.open(cluster.client())];
  await new Mutex(one, 'a').acquire();
  const { ended } = recordWaits(t);
  const mutex = new Mutex(two, 'a');
  const abort = new AbortController();
  const waits = [
    assert.rejects(mutex.acquire({ signal: abort.signal }), /not needed/),
    assert.rejects(mutex.acquire(), LockLostError),
    assert.rejects(mutex.acquire(), ClosedError),
    assert.rejects(new Semaphore(two, 'gpu').acquire(), /declare a limit/),
  ];
  await cluster.advance(1_000);
  abort.abort(new Error('not needed'));
  await cluster.advance(1_000);
  const [entry] = (await mutex.inspect()).waiting;
  await two.client.delete(entry?.key ?? '');
  await cluster.advance(1_000);
  await cluster.advanceUntil(two.client.close(), 10_000);
  await Promise.all(waits);
  assert.deepEqual(ended, [
    'semaphore gpu failed after 0 s',
    'mutex a aborted after 1 s',
    'mutex a lost after 2 s',
    'mutex a closed after 3 s',
  ]);
});

test('calls and waits publish all events of a tracing channel, and run the stores that are bound to it', async (t) => {
  const client = (await startCluster(t, 1)).client();
  const mutex = new Mutex(client, 'a');
  await mutex.run(() => {});
  for (const [name, act] of [
    ['lockstep.call', () => client.get('a')],
    ['lockstep.wait', () => mutex.run(() => {})],
  ] as const) {
    const channel = tracingChannel<string>(name);
    const store = new AsyncLocalStorage<string>();
    const events: string[] = [];
    const note = (event: string) => () => void events.push(`${event} in ${store.getStore()}`);
    const subscribers = {
      start: note('start'),
      end: note('end'),
      asyncStart: note('asyncStart'),
      asyncEnd: note('asyncEnd'),
      error: note('error'),
    };
    channel.start.bindStore(store, () => 'span');
    channel.subscribe(subscribers);
    await act().finally(() => {
      channel.unsubscribe(subscribers);
      channel.start.unbindStore(store);
    });
    assert.deepEqual(events.slice(0, 2), ['start in span', 'end in span']);
    assert.deepEqual(
      events.slice(2).map((event) => event.split(' ')[0]),
      ['asyncStart', 'asyncEnd'],
    );
  }
});
