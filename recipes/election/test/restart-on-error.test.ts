import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvalidError, pause } from '@lockstep/client';
import { Election, type Term } from '@lockstep/election';
import { startCluster } from '../../../test/support/contests/contenders.ts';

const refused = new Error('connection refused');
const quietly = { restartOnError: true, onError: (): void => {} };

function fail(): never {
  throw refused;
}

for (const restartOnError of [true, undefined]) {
  test(`candidates outlast a database outage only with restartOnError: ${restartOnError}`, async (t) => {
    const cluster = await startCluster(t, 1);
    const [reported, rejected]: [unknown[], unknown[]] = [[], []];
    let isUp = false;
    let leaders = 0;
    const lead = async ({ signal }: Term): Promise<void> => {
      if (!isUp) fail();
      leaders++;
      await pause(cluster.clock, 3_600_000, signal);
    };
    for (let replica = 0; replica < 3; replica++) {
      new Election(cluster.client(), 'outbox')
        .run(lead, { restartOnError, onError: (error) => reported.push(error) })
        .catch((error) => rejected.push(error));
    }
    await cluster.advance(60_000);
    isUp = true;
    await cluster.advance(10_000);
    const candidates = await new Election(cluster.client(), 'outbox').candidates();
    assert.deepEqual(
      [leaders, candidates.length, [...new Set(reported)], rejected.length],
      restartOnError ? [1, 3, [refused], 0] : [0, 0, [], 3],
    );
  });
}

test('the backoff doubles up to its limit, and starts over after a long term', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  t.mock.method(client.clock, 'random', () => 0.5);
  const delays: number[] = [];
  let failedAt = cluster.now;
  const lead = async (): Promise<void> => {
    delays.push(cluster.now - failedAt);
    if (delays.length === 9) await pause(client.clock, 10_000);
    failedAt = cluster.now;
    if (delays.length < 10) fail();
    await pause(client.clock, 1_000);
  };
  await cluster.advanceUntil(new Election(client, 'outbox').run(lead, quietly), 60_000);
  assert.deepEqual(delays, [0, 100, 200, 400, 800, 1_600, 3_200, 5_000, 5_000, 100]);
});

test('a leader whose onElected fails cleans up and hands over', async (t) => {
  const cluster = await startCluster(t, 1);
  const events: string[] = [];
  const callbacks = {
    onElected: () => pause(cluster.clock, 1_000).then(fail),
    onEnded: () => void events.push('ended'),
  };
  const onError = (): void => void events.push('reported');
  void new Election(cluster.client(), 'outbox').run(callbacks, { restartOnError: true, onError });
  await cluster.advance(10);
  const healthy = new Election(cluster.client(), 'outbox');
  await cluster.advanceUntil(healthy.campaign(), 1_000);
  await cluster.advance(5_000);
  assert.deepEqual([events, (await healthy.candidates()).length], [['ended', 'reported'], 2]);
});

for (const how of ['signal', 'close'] as const) {
  for (const [when, lead, expected] of [
    ['during the backoff', undefined, []],
    ['if the task throws the abort reason', (term: Term) => term.signal.throwIfAborted(), []],
    ['and reports an error from cleanup', fail, [refused]],
  ] as const) {
    test(`on ${how}, run resolves immediately ${when}`, async (t) => {
      const cluster = await startCluster(t, 1);
      const client = cluster.client();
      const stop = new AbortController();
      const errors: unknown[] = [];
      const running = new Election(client, 'outbox').run(
        (term) => (lead ? pause(client.clock, 90_000, term.signal).then(() => lead(term)) : fail()),
        { restartOnError: true, signal: stop.signal, onError: (error) => errors.push(error) },
      );
      await cluster.advance(60_000);
      errors.length = 0;
      const stoppedAt = cluster.now;
      if (how === 'signal') stop.abort();
      else void client.close();
      await cluster.advanceUntil(running);
      assert.deepEqual([cluster.now, errors], [stoppedAt, expected]);
    });
  }
}

test('onError can end run by throwing', async (t) => {
  const election = new Election((await startCluster(t, 1)).client(), 'outbox');
  await assert.rejects(election.run(fail, { restartOnError: true, onError: fail }), refused);
  assert.deepEqual(await election.candidates(), []);
});

test("restartOnError contradicts restart: 'never'", async (t) => {
  const election = new Election((await startCluster(t, 1)).client(), 'outbox');
  await assert.rejects(election.run(fail, { ...quietly, restart: 'never' }), InvalidError);
  await assert.rejects(election.run(fail, { restartOnError: false, restart: 'never' }), refused);
});
