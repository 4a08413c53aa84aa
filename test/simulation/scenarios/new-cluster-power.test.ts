import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newCluster } from '../cluster/new-cluster.ts';

/** Enough for connections and several elections. */
const recoveryMs = 10_000;

test('a new cluster elects a leader after a power loss during its first election', () => {
  const kept = new Set<number>();
  for (let seed = 1; seed <= 60; seed++) {
    const cluster = newCluster({ seed, voters: 3 });
    const { hosts, time } = cluster;
    while (!hosts.some(({ member }) => member?.raft.role === 'candidate')) assert.ok(time.step());
    // At this time some disks contain a vote and others do not.
    time.advance(seed % 20);
    for (const host of hosts) cluster.crash(host);
    for (const host of hosts) cluster.start(host);
    while (hosts.some(({ member }) => member === undefined)) assert.ok(time.step());
    kept.add(hosts.filter(({ member }) => member?.raft.vote !== '').length);
    time.advance(recoveryMs);
    assert.ok(cluster.leader !== undefined, `seed ${seed}: there is no leader`);
  }
  assert.deepEqual([...kept].sort(), [0, 1, 2, 3]);
});
