import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import { InvariantError } from '../../../server/src/core/base/assert.ts';
import { Checks } from '../checks/checks.ts';
import { Coverage } from '../checks/coverage.ts';
import { SimCluster } from './sim-cluster.ts';
import type { SimHost } from './sim-host.ts';

/** The simulation is meaningful only if it runs production code. */
describe('the simulated cluster with the production loop and log', () => {
  function cluster(voters: number): SimCluster {
    const coverage = new Coverage();
    const checks = new Checks(coverage);
    const made = new SimCluster({ seed: 5, voters, joiners: 0, checks, coverage, trace: () => {} });
    for (const host of made.hosts) made.start(host);
    made.time.advance(5_000);
    return made;
  }

  function put(host: SimHost, value: string, acknowledged: () => void): void {
    host.member?.propose(
      {
        type: 'put',
        key: 'k' as ByteString,
        value: value as ByteString,
        lease: '0',
        prevKv: false,
        ignoreValue: false,
        ignoreLease: false,
      },
      (outcome) => {
        if (outcome.ok) acknowledged();
      },
    );
  }

  function valueAt(host: SimHost): string | undefined {
    return host.member?.machine.store.get('k' as ByteString)?.value;
  }

  test('writes and syncs a put before it is acknowledged, and keeps it after a crash', () => {
    const one = cluster(1);
    const [host] = one.hosts as [SimHost];
    const { syncs, writtenBytes } = host.disk.counts;
    let done = false;
    put(host, 'value that must survive', () => {
      done = true;
      assert.ok(host.disk.counts.syncs > syncs, 'synced before the answer');
      assert.ok(host.disk.counts.writtenBytes > writtenBytes, 'written before the answer');
    });
    one.time.advance(1_000);
    assert.ok(done);
    one.crash(host);
    one.start(host);
    one.time.advance(5_000);
    assert.equal(valueAt(host), 'value that must survive');
  });

  test('stops a member after a failed sync, and acknowledges nothing', () => {
    const coverage = new Coverage();
    const checks = new Checks(coverage);
    checks.allowFailure = true;
    const one = new SimCluster({
      seed: 6,
      voters: 1,
      joiners: 0,
      checks,
      coverage,
      trace: () => {},
    });
    const [host] = one.hosts as [SimHost];
    one.start(host);
    one.time.advance(5_000);
    let acknowledged = false;
    host.disk.failNext('sync', /^wal-/, 'EIO');
    put(host, 'never', () => {
      acknowledged = true;
    });
    one.time.advance(10_000);
    assert.equal(acknowledged, false);
    // The member must have stopped because of the error; this test does not restart it.
    assert.equal(host.member, undefined);
  });

  test('acknowledges nothing without a majority', () => {
    const three = cluster(3);
    const leader = three.leader as SimHost;
    for (const host of three.hosts) if (host !== leader) three.crash(host);
    let acknowledged = false;
    put(leader, 'alone', () => {
      acknowledged = true;
    });
    three.time.advance(10_000);
    assert.equal(acknowledged, false);
  });

  test('refuses a member with a wiped disk under its old id', () => {
    const coverage = new Coverage();
    const checks = new Checks(coverage);
    const three = new SimCluster({
      seed: 9,
      voters: 3,
      joiners: 0,
      checks,
      coverage,
      trace: () => {},
    });
    for (const host of three.hosts) three.start(host);
    three.time.advance(5_000);
    const host = three.hosts.find((one) => one !== three.leader) as SimHost;
    three.crash(host);
    three.loseDisk(host);
    assert.throws(
      () => {
        three.start(host);
        three.time.advance(10_000);
      },
      (error) =>
        error instanceof InvariantError &&
        /is bound to a different data directory/.test(error.message),
    );
  });

  test('keeps terms across crashes', () => {
    const three = cluster(3);
    for (let round = 0; round < 10; round++) {
      const leader = three.leader;
      if (leader === undefined) three.time.advance(3_000);
      else {
        const term = leader.member?.raft.term ?? 0;
        three.crash(leader);
        three.start(leader);
        three.time.advance(50);
        assert.ok((leader.member?.raft.term ?? 0) >= term);
        three.time.advance(4_000);
      }
    }
  });
});
