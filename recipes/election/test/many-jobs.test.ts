import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PeriodicJob } from '@lockstep/election';
import { createTestCluster } from '@lockstep/server/testing';

const count = 200;

/** Starts the jobs in a new client, and tracks its errors and its unanswered requests. */
function startReplica(t, cluster) {
  const { dial } = cluster.clientOptions();
  const replica = { inFlightMax: 0, errors: new Map(), end: new AbortController() };
  const client = cluster.client({
    dial: (url, handler) => {
      const inFlight = new Set();
      const frame = (text) => {
        inFlight.delete(JSON.parse(text).id);
        handler.frame(text);
      };
      const transport = dial(url, { ...handler, frame });
      const send = (frames) => {
        for (const text of frames) inFlight.add(JSON.parse(text).id);
        replica.inFlightMax = Math.max(replica.inFlightMax, inFlight.size);
        transport.send(frames);
      };
      return { send, close: () => transport.close() };
    },
  });
  t.after(() => replica.end.abort());
  const onError = (_error, { job }) => replica.errors.set(job, (replica.errors.get(job) ?? 0) + 1);
  const jobs = Array.from({ length: count }, (_, at) => {
    const job = new PeriodicJob(client, `tenant-${at}`, { everyMs: 3_600_000, task: () => {} });
    job.run({ signal: replica.end.signal, onError }).catch(() => {});
    return job;
  });
  return Object.assign(replica, {
    leading: () => jobs.filter(({ election }) => election.isLeader).length,
  });
}

test('many jobs report each outage once, and campaign a few at a time', async (t) => {
  await using cluster = await createTestCluster({ members: 1, networkDelayMs: 2 });
  const replicas = [startReplica(t, cluster)];
  await cluster.advance(2_000);
  replicas.push(startReplica(t, cluster));
  await cluster.advance(2_000);
  for (const outages of [1, 2]) {
    cluster.kill('a');
    await cluster.advance(45_000);
    cluster.restart('a');
    await cluster.advance(30_000);
    assert.equal(replicas[0].leading() + replicas[1].leading(), count);
    for (const { errors, inFlightMax } of replicas) {
      assert.deepEqual([errors.size, ...new Set(errors.values())], [count, outages]);
      assert.ok(inFlightMax <= 50, `${inFlightMax} requests at once`);
    }
  }
});

test('a replica takes over many jobs a few at a time', async (t) => {
  await using cluster = await createTestCluster({ members: 1, networkDelayMs: 2 });
  const old = startReplica(t, cluster);
  await cluster.advance(2_000);
  const next = startReplica(t, cluster);
  await cluster.advance(2_000);
  old.end.abort();
  await cluster.advance(1_000);
  assert.equal(next.leading(), count);
  assert.ok(next.inFlightMax <= 50, `${next.inFlightMax} requests at once`);
});

test('jobs that stop while they wait to campaign do not hold up later ones', async () => {
  await using cluster = await createTestCluster({ members: 1, networkDelayMs: 20 });
  const [client, ran] = [cluster.client(), []];
  const jobOf = (name) =>
    new PeriodicJob(client, name, { everyMs: 60_000, task: () => void ran.push(name) });
  const stopped = Array.from({ length: 40 }, (_, at) => jobOf(`early-${at}`));
  const running = stopped.map((job) => job.run());
  await cluster.advance(250);
  await cluster.advanceUntil(Promise.all([...stopped.map((job) => job.stop()), ...running]));
  assert.ok(ran.length < stopped.length, 'some jobs were still waiting');
  const later = jobOf('later');
  void later.run();
  await cluster.advanceUntil(() => ran.includes('later'), 2_000);
  await cluster.advanceUntil(later.stop());
});
