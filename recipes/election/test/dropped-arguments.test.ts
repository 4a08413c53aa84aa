/** No method of a lock, election, job or space drops an argument that it can't use. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codecs, LiveCache, Space } from '@lockstep/client';
import { Election, PeriodicJob } from '@lockstep/election';
import { acquireAll, Mutex, RwLock, Semaphore } from '@lockstep/locks';
import { createTestCluster } from '@lockstep/server/testing';

const task = () => assert.fail('the task ran');

async function open(t) {
  const cluster = await createTestCluster();
  t.after(() => cluster.close());
  const client = cluster.client();
  return { client, space: new Space(client, 'app/', codecs.text) };
}

test('a number or a signal in place of options is rejected under the name of the method', async (t) => {
  const { client } = await open(t);
  const [mutex, election] = [new Mutex(client, 'a'), new Election(client, 'b')];
  const job = new PeriodicJob(client, 'c', { everyMs: 60_000, task });
  const cache = await LiveCache.open(client, { prefix: 'd/' });
  const calls = [
    ['acquire()', (given) => mutex.acquire(given)],
    ['tryAcquire()', (given) => mutex.tryAcquire(given)],
    ['run()', (given) => mutex.run(task, given)],
    ['tryRun()', (given) => mutex.tryRun(task, given)],
    ['run()', (given) => new RwLock(client, 'e').read.run(task, given)],
    ['run()', (given) => new Semaphore(client, 'f', { limit: 1 }).run(task, given)],
    ['acquireAll()', (given) => acquireAll([mutex], given)],
    ['election.campaign()', (given) => election.campaign(given)],
    ['election.run()', (given) => election.run(task, given)],
    ['election.observe()', (given) => election.observe(given).next()],
    ['election.leader()', (given) => election.leader(given)],
    ['election.candidates()', (given) => election.candidates(given)],
    ['job.run()', (given) => job.run(given)],
    ['job.status()', (given) => job.status(given)],
    ['job.pause()', (given) => job.pause(given)],
    ['job.resume()', (given) => job.resume(given)],
    ['get()', (given) => client.get('a', given)],
    ['put()', (given) => client.put('a', '1', given)],
    ['watch()', (given) => client.watch('a', given)],
    ['waitFor()', (given) => cache.waitFor(1, given)],
  ];
  for (const [name, call] of calls) {
    for (const given of [5_000, new AbortController().signal]) {
      const start = `${name} expected an options object`;
      await assert.rejects(
        async () => call(given),
        ({ message }) => message.startsWith(start),
        `${name} ${given}`,
      );
    }
  }
  await assert.rejects(mutex.run(task, { maxMS: 1 }), {
    message: /^run\(\) .* did you mean maxMs/,
  });
});

test('bound methods still ignore extra arguments', async (t) => {
  const { client } = await open(t);
  const { release } = await new Mutex(client, 'a').acquire(new AbortController());
  assert.equal(await release(5_000), true);
});

test('false in place of options counts as none', async (t) => {
  const { client } = await open(t);
  assert.equal(await new Mutex(client, 'a').run(() => 1, false), 1);
});

test('callbacks need onEnded, but may have other fields', async (t) => {
  const { client } = await open(t);
  const election = new Election(client, 'a');
  await assert.rejects(election.run({ onElected: task, onStopped: task }), /both functions/);
  const stop = new AbortController();
  const service = { port: 80, onElected: () => stop.abort(), onEnded: t.mock.fn() };
  await election.run(service, { signal: stop.signal });
  assert.ok(service.onEnded.mock.callCount() > 0);
});

test('no field of a selector is ignored, unless it is undefined beside another', async (t) => {
  const { client, space } = await open(t);
  await space.put('a', '1');
  assert.throws(() => space.watch({ key: undefined }), /key is undefined/);
  const both = { prefix: 'a', to: 'b' };
  await assert.rejects(space.list(both), /either prefix, or from and to/);
  await assert.rejects(LiveCache.open(space, both), /either prefix, or from and to/);
  await assert.rejects(client.range({ prefix: 'a', rangeEnd: 'b' }), /only one of/);
  await assert.rejects(LiveCache.open(client, both), /only one of/);
  assert.throws(() => space.watch({ key: 'a', prefix: 'b' }), /either key, or a range/);
  assert.throws(() => client.watch({ prefix: 'a', key: 'b' }), /only one of/);
  assert.throws(() => space.watch('a/'), /\{ prefix: "a\/" \}.*\{ key: "a\/" \}/);
  space.watch({ key: undefined, prefix: 'a' }).close();
  assert.equal((await space.list({ prefix: 'a', to: undefined })).length, 1);
});
