import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createTestCluster } from '@lockstep/server/testing';
import { turn } from '../../test/support/time/turn.ts';
import { pause } from '../src/base/clock.ts';
import { resolveOption } from '../src/options/callback-options.ts';
import { FakeClock } from './support/fake-clock.ts';

/** A callback whose calls take the given times, and return their number. */
function callbackTaking(...durationsMs: number[]) {
  const clock = new FakeClock();
  const client = { clock, connectTimeoutMs: 2_000 };
  let calls = 0;
  const callback = async () => {
    const call = ++calls;
    await pause(clock, durationsMs[call - 1] ?? 0);
    return { call };
  };
  const pass = async (ms: number) => {
    clock.advance(ms);
    await turn();
  };
  const read = async (name = 'auth', reader = client) => {
    let outcome: number | string | undefined;
    resolveOption(name, callback, reader).then(
      ({ call }) => (outcome = call),
      ({ message }) => (outcome = message),
    );
    while (outcome === undefined) await pass(100);
    return outcome;
  };
  return { client, pass, read };
}

const timedOut = 'the auth callback took longer than 2000 ms (see connectTimeoutMs)';

test('the next attempt uses a pending result, and later logins get a fresh one', async () => {
  const { read, pass } = callbackTaking(3_000, 3_000);
  assert.deepEqual([await read(), await read()], [timedOut, 1]);
  await pass(5_000);
  assert.equal(await read(), 3);
});

test('a late result is used once, and only for the same option of the same client', async () => {
  const { read, pass, client } = callbackTaking(3_000);
  await read();
  await pass(5_000);
  assert.deepEqual([await read('tls'), await read('auth', { ...client })], [2, 3]);
  assert.deepEqual([await read(), await read()], [1, 4]);
});

test('a late result is discarded once it is old', async () => {
  const { read, pass } = callbackTaking(3_000);
  await read();
  await pass(1_000);
  await pass(30_000);
  assert.equal(await read(), 2);
});

test('a call that never settles costs one attempt', async () => {
  const { read } = callbackTaking(Infinity);
  assert.deepEqual([await read(), await read()], [timedOut, 2]);
});

test('a slow callback gets more time until it is fast again', async () => {
  const { read } = callbackTaking(3_000, 3_000, 3_500, 100, Infinity);
  for (const expected of [timedOut, 1, 3, 4, timedOut]) assert.equal(await read(), expected);
});

test('a fast callback is called for every use, even concurrent ones', async () => {
  const { read } = callbackTaking(300, 900);
  assert.deepEqual([await Promise.all([read(), read()]), await read()], [[1, 2], 3]);
});

for (const [ms, names] of [
  [3_000, ['auth']],
  [5_000, ['tls']],
  [3_000, ['auth', 'tls']],
] as const) {
  test(`a client whose ${names.join(' and ')} took ${ms} ms connects, whichever endpoint is down`, async (t) => {
    for (const down of ['a', 'b']) {
      const cluster = await createTestCluster();
      t.after(() => cluster.close());
      cluster.kill(down);
      const { clock } = cluster.clientOptions();
      const values = { auth: { name: 'ada', password: 'secret' }, tls: {} };
      const slow = names.map((name) => [name, () => pause(clock, ms).then(() => values[name])]);
      const endpoints = ['a', 'b'].map((name) => cluster.member(name).address);
      const client = cluster.client({ endpoints, ...Object.fromEntries(slow) });
      await cluster.advanceUntil(client.put('a', '1', { timeoutMs: 25_000 }));
    }
  });
}
