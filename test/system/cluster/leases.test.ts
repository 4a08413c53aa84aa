import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Client, Maintenance } from '@lockstep/client';
import { until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';

const flags = ['--hash-check-ms', '1000'];

describe('leases and retried writes on real members', { concurrency: 3 }, () => {
  test('a lease that is kept alive survives a change of the leader, and a lease without renewals expires', async (t) => {
    const cluster = await startCluster(t, 3, flags);
    await using client = new Client({ endpoints: cluster.endpoints });
    const kept = await client.leases.grant({ ttl: 4 });
    const left = await client.leases.grant({ ttl: 4 });
    const leftAt = performance.now();
    await client.put('kept', '1', { lease: kept.id });
    await client.put('left', '1', { lease: left.id });
    const { leader } = await cluster.leader();
    await leader.kill();
    let ended = Number.NaN;
    await until('the other lease has expired with its key', async () => {
      assert.ok((await client.leases.keepAlive(kept.id)) > 0, 'the first lease is alive');
      ended = performance.now() - leftAt;
      return (await client.get('left')) === undefined;
    });
    assert.ok(ended >= 4_000, `expired after ${ended} ms`);
    assert.equal((await client.get('kept'))?.value, '1');
    await client.leases.revoke(kept.id);
    assert.equal(await client.get('kept'), undefined);
  });

  test('a write that a killed leader may have accepted runs once, and its client receives the result', async (t) => {
    const cluster = await startCluster(t, 3, flags);
    await using client = new Client({ endpoints: cluster.endpoints, callTimeoutMs: 20_000 });
    let stopped = false;
    let answered = 0;
    const append = async (): Promise<void> => {
      while (!stopped) {
        await client.put('counted', String(++answered));
      }
    };
    const appending = Promise.all([append(), append(), append(), append()]);
    for (let round = 0; round < 3; round++) {
      const before = answered;
      await until('the clients write', () => answered > before + 100);
      const { leader } = await cluster.leader();
      await leader.kill();
      leader.start();
      await leader.ready();
      await cluster.caughtUp();
    }
    stopped = true;
    await appending;
    // Each put increments the version, so a put that ran twice would count twice.
    assert.equal((await client.get('counted'))?.version, answered);
  });

  test('members have equal hashes while automatic compaction removes old revisions', async (t) => {
    const cluster = await startCluster(t, 3, [
      ...flags,
      ...['--auto-compaction-mode', 'revision', '--auto-compaction-revisions', '100'],
    ]);
    await using client = new Client({ endpoints: cluster.endpoints });
    for (let at = 0; at < 500; at++) await client.put(`key-${at % 10}`, String(at));
    await until('old revisions are compacted', async () => {
      const { compactRevision } = await new Maintenance(client).status();
      return compactRevision >= 300;
    });
    const { alarms } = await new Maintenance(client).alarms();
    assert.deepEqual(alarms, []);
    await assert.rejects(client.get('key-1', { revision: 50 }), { code: 'compacted' });
    // Each hash check is a log entry, so hashes can only be compared at the same index.
    const hashes = await until('all members have hashed the same index', async () => {
      const all = await Promise.all(
        cluster.endpoints.map((endpoint) => new Maintenance(client).hash(endpoint)),
      );
      return new Set(all.map(({ appliedIndex }) => appliedIndex)).size === 1 && all;
    });
    assert.equal(new Set(hashes.map(({ hash }) => hash)).size, 1);
  });
});
