/** A dead leader is replaced immediately, and a healthy one never loses its leadership. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../server/src/core/base/random.ts';
import { seedsToRun } from '../../support/seeds.ts';
import { ScriptedCluster } from '../cluster/scripted-cluster.ts';

const seeds = seedsToRun(
  Array.from({ length: 25 }, (_, at) => at + 1),
  3,
);

for (const voters of [3, 5]) {
  test(`writes resume within a third of an election timeout after the leader of ${voters} exits`, () => {
    for (const seed of seeds) {
      const script = new ScriptedCluster(voters, { seed });
      const { cluster, leader, followers } = script;
      const random = new Random(seed);
      cluster.network.faults = { ...cluster.network.faults, delayMsMax: random.pick([1, 3]) };
      // One follower lacks the last write, and may be the first whose turn it is.
      cluster.network.cut(leader.address, random.pick(followers).address);
      script.put('before', '1');
      const crashedAt = cluster.time.now;
      cluster.crash(leader);
      script.put('after', '2', random.pick(followers));
      const stoppedMs = cluster.time.now - crashedAt;
      assert.ok(stoppedMs < 300, `seed ${seed}: ${stoppedMs} ms`);
      script.check();
    }
  });

  test(`a frozen leader of ${voters} costs one election timeout, and no random wait`, () => {
    for (const seed of seeds) {
      const script = new ScriptedCluster(voters, { seed });
      const { cluster, leader, followers } = script;
      const random = new Random(seed);
      cluster.network.faults = { ...cluster.network.faults, delayMsMax: random.pick([1, 3]) };
      cluster.network.cut(leader.address, random.pick(followers).address);
      script.put('before', '1');
      const frozenAt = cluster.time.now;
      cluster.pause(leader);
      script.put('after', '2', random.pick(followers));
      const stoppedMs = cluster.time.now - frozenAt;
      assert.ok(stoppedMs < 1_200, `seed ${seed}: ${stoppedMs} ms`);
      cluster.resume(leader);
      script.check();
    }
  });

  test(`a leader of ${voters} that stalls for two thirds of an election timeout stays in office`, () => {
    for (const seed of seeds) {
      const script = new ScriptedCluster(voters, { seed });
      const { cluster, leader } = script;
      const { term } = script.memberOf(leader).raft;
      for (let left = 8; left > 0; left--) {
        cluster.pause(leader);
        script.pass(667);
        cluster.resume(leader);
        script.pass(250);
      }
      assert.equal(script.memberOf(leader).raft.term, term, `seed ${seed}`);
    }
  });

  test(`resets, bad links and restarts of followers cause no election among ${voters}`, () => {
    for (const seed of seeds) {
      const script = new ScriptedCluster(voters, { seed });
      const { cluster, leader, followers } = script;
      const { network } = cluster;
      const random = new Random(seed);
      const { term } = script.memberOf(leader).raft;
      const events = [
        () => network.reset(leader.address),
        (follower) => network.reset(follower.address),
        (follower) => {
          network.cut(follower.address, leader.address);
          network.reset(follower.address);
          script.pass(random.below(3_000));
          network.heal();
        },
        (follower) => {
          cluster.crash(follower);
          script.pass(random.below(500));
          cluster.start(follower);
        },
      ];
      for (let left = 8; left > 0; left--) {
        random.pick(events)(random.pick(followers));
        script.pass(1_200 + random.below(100));
        const terms = cluster.running.map((host) => script.memberOf(host).raft.term);
        assert.deepEqual(
          [cluster.leader?.name, ...new Set(terms)],
          [leader.name, term],
          `seed ${seed}`,
        );
      }
    }
  });
}
