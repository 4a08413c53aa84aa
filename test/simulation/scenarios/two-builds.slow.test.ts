/** Rolling upgrades under load: no member reads an entry of a version that it does not support. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { MemberStore } from '../../../server/src/member/store.ts';
import { seedsToRun } from '../../support/seeds.ts';
import { Coverage } from '../checks/coverage.ts';
import { SimCluster } from '../cluster/sim-cluster.ts';
import type { SimHost } from '../cluster/sim-host.ts';
import {
  longLease,
  longTtl,
  newer,
  newest,
  older,
  Stage,
  VersionChecks,
} from '../cluster/upgrade-stage.ts';

function problemsOn({ member }: SimHost): string {
  return member?.problems().join() ?? '';
}

function upgraded(options: { joiners?: number } = {}): Stage {
  const stage = new Stage({ build: newer, ...options });
  stage.work(500);
  assert.deepEqual(stage.versions.slice(0, 3), [2, 2, 2]);
  return stage;
}

describe('three members that are upgraded one by one under load', () => {
  test('stay at the old version until the last one is upgraded, and refuse an old build afterwards', () => {
    const stage = new Stage();
    const { cluster, checks } = stage;
    const [first, second] = stage.followers;
    const last = stage.leader;

    stage.work(1_000);
    // The old leader accepts forwarded proposals of the new follower and sends it a snapshot.
    stage.restartWithSnapshot(first, newer);
    assert.equal(stage.leader, last);
    stage.work(1_000);
    assert.ok(stage.across['old leads'] > 10);
    assert.deepEqual(stage.versions, [1, 1, 1]);

    // Now a new leader with two old followers.
    stage.lead(first);
    stage.restartWithSnapshot(second, older);
    stage.work(1_000);
    assert.ok(stage.across['new leads'] > 10);

    stage.restart(second, newer, 'crash');
    stage.work(2_000);
    assert.deepEqual(stage.versions, [1, 1, 1]);
    const early = stage.propose(longLease('1'), second);
    assert.deepEqual(early, { ok: false, code: 'cluster_too_old' });
    assert.equal(checks.raises.size, 0);

    const before = cluster.time.now;
    stage.restart(last, newer);
    stage.work(3_000);
    assert.deepEqual(stage.versions, [2, 2, 2]);
    assert.deepEqual([...checks.raises.values()], [2]);
    assert.equal(stage.count('cluster_version_raised'), 3);
    assert.ok(
      stage.events.every(({ name, at }) => name !== 'cluster_version_raised' || at > before),
      'after the last member was upgraded',
    );
    assert.deepEqual([...checks.meanings], [1]);
    assert.equal(stage.propose(longLease('2'), second).ok, true);
    assert.deepEqual(
      [...checks.meanings],
      [1, 2],
      'the reference applied entries of versions 1 and 2',
    );

    // State of version 2 survives snapshots and restarts.
    stage.restartWithSnapshot(first, newer);
    for (const host of cluster.hosts) cluster.crash(host);
    for (const host of cluster.hosts) cluster.start(host);
    stage.pass(3_000);
    stage.work(1_000);
    assert.deepEqual(stage.versions, [2, 2, 2]);
    assert.equal(checks.raises.size, 1);
    for (const { member } of cluster.hosts) assert.equal(member?.machine.leases.size, 1);

    const [returns] = stage.followers;
    stage.restart(returns, older);
    stage.work(2_000);
    assert.equal(returns.member, undefined, 'the old build did not start');
    const sentence = stage.failureOf(returns);
    assert.match(sentence, /the cluster is at version 2, but this build supports only version 1/);
    assert.match(sentence, /Run the same build as the other members or a newer one/);
    returns.build = newer;
    cluster.start(returns);
    stage.work(1_000);
    stage.close();
  });

  for (const seed of seedsToRun([1, 2, 3])) {
    test(`reach the new version despite a crash at each step, from seed ${seed}`, () => {
      const stage = new Stage({ seed });
      const { cluster, checks } = stage;
      stage.work(500);
      for (const [at, host] of cluster.hosts.entries()) {
        assert.deepEqual(stage.versions, [1, 1, 1]);
        stage.restart(host, newer, 'crash');
        stage.work(500 * seed);
        stage.restart(cluster.hosts[(at + 1) % 3] as SimHost, at === 2 ? newer : older, 'crash');
        stage.work(4_000);
      }
      assert.deepEqual(stage.versions, [2, 2, 2]);
      assert.deepEqual([...checks.raises.values()], [2]);
      stage.close();
    });
  }
});

describe('the cluster version stays', () => {
  test('while a member is down, because it may return with an older build', () => {
    const stage = new Stage();
    const { cluster } = stage;
    const [first, second] = stage.followers;
    const { leader } = stage;
    cluster.crash(first);
    stage.restart(second, newer);
    stage.restart(leader, newer);
    stage.work(5_000);
    assert.deepEqual(stage.checks.raises.size, 0);
    cluster.start(first);
    stage.work(3_000);
    assert.deepEqual(stage.versions, [1, 1, 1], 'the member returned with the older build');
    stage.restart(first, newer);
    stage.work(3_000);
    assert.deepEqual(stage.versions, [2, 2, 2]);
    stage.close();
  });

  test('while there is a learner of an older build', () => {
    const stage = new Stage({ joiners: 1 });
    const { cluster } = stage;
    const joiner = cluster.host('d');
    const { memberId: member } = joiner;
    assert.equal(cluster.change([{ action: 'addLearner', member }], joiner), undefined);
    for (const host of cluster.hosts.slice(0, 3)) {
      stage.restart(host, newer);
      stage.work(3_000);
    }
    // The learner is not started yet.
    assert.deepEqual(stage.versions.slice(0, 3), [1, 1, 1]);
    cluster.start(joiner);
    stage.work(3_000);
    assert.deepEqual(stage.versions, [1, 1, 1, 1]);
    stage.pass(1_000);
    assert.equal(joiner.member?.appliedIndex, stage.leader.member?.appliedIndex);
    stage.restart(joiner, newer);
    stage.work(3_000);
    assert.deepEqual(stage.versions, [2, 2, 2, 2]);
    stage.close();
  });
});

describe('a member that does not support the cluster version', () => {
  test('is refused as a learner, and can join with a newer build', () => {
    const stage = upgraded({ joiners: 1 });
    const { cluster } = stage;
    const joiner = cluster.host('d');
    const { memberId: member } = joiner;
    joiner.build = older;
    assert.equal(cluster.change([{ action: 'addLearner', member }], joiner), undefined);
    stage.work(500);
    cluster.start(joiner);
    stage.work(3_000);
    assert.equal(joiner.member, undefined, 'the learner has stopped');
    const reached = stage.events.filter(
      ({ host, name }) => host === 'd' && name === 'snapshot_installed',
    );
    assert.deepEqual(reached, [], 'the learner must not receive a snapshot');
    assert.match(
      stage.failureOf(joiner),
      /the cluster is at version 2, but the build running on d supports only version 1/,
    );
    stage.restart(joiner, newer);
    stage.work(3_000);
    assert.deepEqual(stage.versions, [2, 2, 2, 2]);
    stage.close();
  });

  test('learns the version from others if its disk does not have it', () => {
    const stage = new Stage();
    const { cluster } = stage;
    const [first, second] = stage.followers;
    stage.restart(second, newer);
    stage.work(2_000);
    stage.restart(stage.leader, newer);
    stage.work(4_000);
    stage.lead(second);
    // All members support the new version. The first member now receives no messages, but its
    // connections stay up.
    stage.restartLinked(first, newer);
    for (const { address } of cluster.hosts) cluster.network.cut(address, first.address);
    stage.pass(1_000);
    assert.deepEqual([...stage.checks.raises.values()], [2]);
    assert.equal(first.member?.machine.clusterVersion, 1);
    cluster.network.heal();
    cluster.crash(first);
    first.build = older;
    cluster.start(first);
    stage.pass(2_000);
    assert.match(
      stage.failureOf(first),
      /cluster is at version 2, but the build running on . supports only/,
    );
    stage.restart(first, newer);
    stage.work(3_000);
    assert.deepEqual(stage.versions, [2, 2, 2]);
    stage.close();
  });

  test('stops before it applies a version upgrade after a downgrade to an older build', () => {
    const stage = new Stage();
    const { cluster } = stage;
    const [first, second] = stage.followers;
    stage.restart(second, newer);
    stage.work(2_000);
    const other = stage.leader;
    stage.restart(other, newer);
    stage.work(4_000);
    stage.lead(second);
    const leads = second;
    stage.restartLinked(first, newer);
    // The entry is in the leader's log and needs this member to be committed.
    cluster.pause(other);
    cluster.network.cut(leads.address, first.address);
    cluster.time.advance(200);
    assert.equal(leads.member?.machine.clusterVersion, 1);
    cluster.crash(first);
    first.build = older;
    cluster.network.heal();
    cluster.start(first);
    stage.pass(1_000);
    assert.match(stage.failureOf(first), /cluster is at version 2, but this build supports only/);
    assert.equal(first.member, undefined, 'the member must stop without applying the entry');
    cluster.resume(other);
    stage.restart(first, newer);
    stage.work(3_000);
    assert.deepEqual(stage.versions, [2, 2, 2]);
    stage.close();
  });

  test('does not start if its log raises the version, even without a snapshot', () => {
    const stage = new Stage();
    const [first] = stage.followers;
    for (const host of stage.cluster.hosts) stage.restart(host, newer);
    stage.pass(4_000);
    // The commit index becomes durable with the next entries.
    for (let count = 0; count < 3; count++) stage.propose({ type: 'registerClient' });
    assert.deepEqual(stage.versions, [2, 2, 2]);
    assert.equal(stage.count('snapshot_saved'), 0);
    stage.restart(first, older);
    stage.pass(100);
    assert.equal(first.member, undefined);
    assert.match(stage.failureOf(first), /cluster is at version 2, but this build supports only/);
  });

  test('does not start, or waits to join, if it no longer supports an old cluster version', () => {
    const stage = new Stage({ joiners: 1 });
    const { cluster } = stage;
    const [first] = stage.followers;
    stage.restart(first, newest);
    stage.work(500);
    assert.equal(first.member, undefined);
    const sentence = stage.failureOf(first);
    assert.match(sentence, /at version 1, but this build supports only versions 2 to 3/);
    assert.match(sentence, /First upgrade every member to a build that supports both 1 and 2/);
    first.build = older;
    cluster.start(first);
    const joiner = cluster.host('d');
    const { memberId: member } = joiner;
    joiner.build = newest;
    assert.equal(cluster.change([{ action: 'addLearner', member }], joiner), undefined);
    cluster.start(joiner);
    stage.work(3_000);
    assert.equal(joiner.member?.appliedIndex, 0);
    assert.match(problemsOn(joiner), /at version 1, but the build running on d supports only/);
    assert.deepEqual(stage.versions.slice(0, 3), [1, 1, 1], 'the other members keep working');
    // Follow the advice in the error.
    for (const host of cluster.hosts) stage.restart(host, newer);
    stage.work(5_000);
    assert.deepEqual(stage.versions, [2, 2, 2, 2]);
    stage.restart(joiner, newest);
    stage.work(2_000);
    stage.close();
  });

  test('founding members without a common lowest version do not start a cluster', () => {
    const coverage = new Coverage();
    const checks = new VersionChecks(coverage);
    const cluster = new SimCluster({
      seed: 5,
      voters: 3,
      joiners: 0,
      build: newer,
      checks,
      coverage,
      trace: () => {},
    });
    cluster.host('c').build = newest;
    for (const host of cluster.hosts) cluster.start(host);
    cluster.time.advance(10_000);
    assert.equal(cluster.leader, undefined);
    assert.deepEqual([...checks.failures], []);
    const problems = problemsOn(cluster.host('a'));
    assert.match(problems, /c would start at cluster version 2, but a at version 1/);
  });
});

test('[W-85] [W-86] a request that needs a newer cluster version is refused, and status shows the version', async () => {
  const stage = new Stage();
  const [first] = stage.followers;
  stage.restart(first, newer);
  stage.work(2_000);
  const grant = { id: '5', ttl: longTtl + 1 };
  const store = () => new MemberStore(first.member as NonNullable<typeof first.member>);
  await assert.rejects(store().run('lease.grant', grant), { code: 'cluster_too_old' });
  const { clusterVersion, clusterVersions } = store().status();
  assert.deepEqual([clusterVersion, clusterVersions], [1, { lowest: 1, highest: 2 }]);
  for (const host of stage.cluster.hosts) if (host !== first) stage.restart(host, newer);
  stage.work(4_000);
  const granted = store().run('lease.grant', grant);
  stage.pass(1_000);
  assert.equal((await granted).ttl, longTtl + 1);
  assert.equal(store().status().clusterVersion, 2);
  stage.close();
});
