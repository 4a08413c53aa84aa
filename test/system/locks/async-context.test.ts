/** Needs real timers and sockets, because a test cluster's do not carry async context. */
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { Client, type Clock, LiveCache } from '@lockstep/client';
import { inBackground } from '@lockstep/client/internal';
import { AllOf, Mutex, Semaphore } from '@lockstep/locks';
import { systemClock } from '../../../client/src/base/clock.ts';
import { TcpProxy } from '../../support/network/tcp-proxy.ts';
import { until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { runScript } from '../../support/processes/script-process.ts';

const request = new AsyncLocalStorage<string>();

/** Records the contexts in which each kind of event occurs. */
class Contexts {
  readonly #seen = new Map<string, Set<string | undefined>>();

  constructor(t: TestContext) {
    for (const [prefix, channel] of Object.entries({
      start: 'tracing:lockstep.call:start',
      end: 'tracing:lockstep.call:asyncEnd',
      wait: 'tracing:lockstep.wait:asyncEnd',
      connection: 'lockstep.connection',
      session: 'lockstep.session',
    })) {
      const listener = (message: unknown): void => {
        const { method, change, state, kind } = Object(message);
        this.note(`${prefix} ${method ?? change ?? state ?? kind}`);
      };
      subscribe(channel, listener);
      t.after(() => unsubscribe(channel, listener));
    }
  }

  note(event: string): void {
    this.#seen.set(event, new Set([...this.of(event), request.getStore()]));
  }

  of(event: string): (string | undefined)[] {
    return [...(this.#seen.get(event) ?? [])];
  }

  async assertBackground(...events: readonly string[]): Promise<void> {
    for (const event of events) {
      await until(event, () => this.#seen.has(event));
      assert.deepEqual(this.of(event), [undefined], event);
    }
  }
}

test('background work has no context, while tasks, waits and calls keep theirs', async (t) => {
  const cluster = await startCluster(t, 1);
  const proxy = await TcpProxy.start(cluster.endpoints[0] ?? '');
  t.after(() => proxy.close());
  const seen = new Contexts(t);
  let skippedMs = 0;
  const clock: Clock = {
    ...systemClock,
    wall: () => systemClock.wall() + skippedMs,
    after: (ms, run) =>
      systemClock.after(ms, () => {
        seen.note('timer');
        run();
      }),
  };
  const client = request.run('first', () => new Client({ endpoints: proxy.address, clock }));
  t.after(() => client.close({ drainMs: 0 }));
  const lock = await request.run('first', () => new Mutex(client, 'a').acquire());
  await request.run('second', () => new Mutex(client, 'b').run(() => seen.note('task')));
  await seen.assertBackground('start watch.create', 'start lease.keepAlive', 'end lease.keepAlive');
  proxy.cut();
  await request.run('third', () => client.get('a'));
  skippedMs = 60_000;
  request.run('fourth', () => assert.equal(lock.remainingMs(), 0));

  await seen.assertBackground('connection connecting', 'connection connected', 'session lost');
  await seen.assertBackground('start cluster.members', 'start watch.cancel', 'timer');
  assert.deepEqual(
    ['task', 'wait mutex', 'start kv.range', 'end kv.range'].map((event) => seen.of(event)),
    [['second'], ['first', 'second'], ['third'], ['third']],
  );
});

test('callbacks do not run in the context that opened the connection, lock or cache', async (t) => {
  const { endpoints } = await startCluster(t, 1);
  const seen = new Contexts(t);
  const auth = (): { token: string } => {
    seen.note('auth');
    return { token: 'unused' };
  };
  const client = new Client({ endpoints, auth });
  t.after(() => client.close({ drainMs: 0 }));
  await request.run('first', async () => {
    const lock = await new Mutex(client, 'a').acquire();
    lock.lost.addEventListener('abort', () => seen.note('lock lost'));
    const cache = await LiveCache.open(client, 'color');
    cache.subscribe(() => seen.note('change'));
    await client.put('color', 'green');
    await Promise.all([once(lock.lost, 'abort'), client.delete(lock.key)]);
  });
  await seen.assertBackground('auth', 'change', 'lock lost');
});

test("a semaphore's shared watch and the retry of a failed release have no context", async (t) => {
  const { endpoints } = await startCluster(t, 1);
  const seen = new Contexts(t);
  const client = new Client({ endpoints });
  t.after(() => client.close({ drainMs: 0 }));
  const semaphore = new Semaphore(client, 'a', { limit: 0 });
  const both = new AllOf([semaphore, new Mutex(client, 'b')]);
  const waiting = request.run('first', () => both.acquire());
  await seen.assertBackground('end watch.create');
  await semaphore.resize(1);
  const lock = await waiting;
  await seen.assertBackground('start watch.cancel');
  let attempts = 0;
  t.mock.method(client, 'txn', async () => {
    seen.note(`release ${++attempts}`);
    throw new Error('no response');
  });
  await request.run('first', () => lock.release());
  await seen.assertBackground('release 3');
});

test('a context that background work enters does not reach other background work', () => {
  inBackground(() => request.enterWith('subscriber'));
  assert.equal(
    inBackground(() => request.getStore()),
    undefined,
  );
});

test('background work has no context even if a request loaded the client', async (t) => {
  const { out, err } = await runScript(
    t,
    `import { AsyncLocalStorage } from 'node:async_hooks';
    const request = new AsyncLocalStorage();
    await request.run('first', async () => {
      const { inBackground } = await import('@lockstep/client/internal');
      console.log(inBackground(() => request.getStore()), request.getStore());
    });`,
  );
  assert.equal(out, 'undefined first\n', err);
});
