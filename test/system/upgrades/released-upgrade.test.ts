/** Tests that members of the latest release can be upgraded to this version, also beside it and under load. */
import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import * as client from '@lockstep/client';
import { releasedCommand } from '../../released/build.ts';
import { noHistory } from '../../released/history.ts';
import { latestRelease } from '../../released/releases.ts';
import { releasedVersion } from '../../released/version.ts';
import { startLockstepGateways } from '../../support/gateways/gateways.ts';
import { until } from '../../support/processes/processes.ts';
import {
  MemberProcess,
  planMembers,
  RealCluster,
  smallFiles,
  startCluster,
} from '../../support/processes/real-cluster.ts';
import { inject, restart } from '../faults/fault.ts';
import { type Load, startLoad } from '../faults/load.ts';

const command = noHistory ? undefined : await releasedCommand();

describe(`members of ${latestRelease}`, { skip: noHistory }, () => {
  test('are upgraded one by one under load, and can be downgraded again', async (t) => {
    const flags = [...smallFiles, '--cluster-version-max', '7'];
    const cluster = await startCluster(t, 3, flags, command);
    const [a, b, c] = [cluster.member(0), cluster.member(1), cluster.member(2)];
    const versionBefore = await highestVersion(cluster);
    const load = await startMixedLoad(t, cluster);

    await inject(load, [restart(a, 0), restart(b, 0), restart(a, 0, command), restart(a, 0)]);
    assert.equal((await c.status()).clusterVersion, versionBefore);
    await inject(load, [restart(c, 0)]);
    assert.equal(await highestVersion(cluster), versionBefore);
    await inject(load, [restart(b, 0, command)]);
    await checkLoad(load);
  });

  test('keep a lower cluster version until the last one is upgraded, and refuse to start after it has risen', async (t) => {
    const lower = 7;
    const plans = await planMembers(3, smallFiles);
    const limited = plans.map((plan) => new MemberProcess({ ...plan, command }));
    const before = new RealCluster(limited);
    const after = new RealCluster(plans);
    t.after(() => Promise.all([before.kill(), after.kill()]));
    await before.start();
    assert.equal(await highestVersion(before), lower);
    const load = await startMixedLoad(t, before);

    for (const [at, member] of limited.entries()) {
      assert.equal((await member.status()).clusterVersion, lower);
      await member.stop();
      await after.member(at).run();
    }
    assert.ok((await highestVersion(after)) > lower);

    await after.member(1).stop();
    const downgraded = before.member(1);
    downgraded.start(command);
    assert.equal((await downgraded.program.ended()).code, 1);
    // The member learns the version from its own log, or from its peers if it stopped before it had
    // written the commit index.
    assert.match(
      downgraded.describe(),
      /the cluster is at version 8, but (this build|the build running on b) supports only versions 1 to 7/,
    );
    await after.member(1).run();
    await checkLoad(load, after);
  });

  test('agree about range deletes throughout an upgrade, also after a replay', async (t) => {
    const cluster = await startCluster(t, 3, smallFiles, command);
    await highestVersion(cluster);
    await using caller = new client.Client({ endpoints: cluster.endpoints, callTimeoutMs: 30_000 });
    const { id: lease } = await caller.leases.grant({ ttl: 600 });
    const entry = `cache/${'a'.repeat(16)}.mutex-${'b'.repeat(21)}`;
    const range = { prefix: 'cache/' };
    const kept = [];
    let isOver = false;
    const deleting = (async () => {
      while (!isOver || kept.at(-1) === 0) {
        await caller.txn({
          success: [client.op.put(entry, '', { lease }), client.op.put('cache/a', '')],
        });
        const reply = await (kept.length % 2 === 0
          ? caller.delete(range)
          : caller.txn({ success: [client.op.delete(range)] }).then(({ results }) => results[0]));
        assert.equal(reply.deleted + (reply.kept ?? 0), 2);
        kept.push(reply.kept ?? 0);
      }
    })();
    for (const member of cluster.members) {
      assert.ok(!kept.includes(1), 'a mixed cluster behaves like the release');
      await member.stop();
      await member.run();
    }
    await highestVersion(cluster);
    isOver = true;
    await deleting;
    assert.equal(kept[0], 0);
    await cluster.member(0).kill();
    await cluster.member(0).run();
    await cluster.caughtUp();
    const hashes = cluster.endpoints.map(async (endpoints) => {
      await using one = new client.Client({ endpoints, learnEndpoints: false });
      return (await new client.Maintenance(one).hashKv()).hash;
    });
    assert.equal(new Set(await Promise.all(hashes)).size, 1);
    t.diagnostic(`${kept.length} range deletes`);
  });

  test('exchange snapshots with this version when a member was down for a long time', async (t) => {
    const flags = [...smallFiles, '--log-bytes-kept', '65536'];
    const cluster = await startCluster(t, 3, flags, command);
    const [a, b, c] = [cluster.member(0), cluster.member(1), cluster.member(2)];
    await installSnapshot(cluster, c);
    await b.stop();
    b.start();
    await b.ready();
    // The leader is now b or c, and a still has the cluster version that both versions support.
    await installSnapshot(cluster, a, command);
  });

  test('let a new member of this version join', async (t) => {
    const [a, b] = await planMembers(2);
    assert.ok(a !== undefined && b !== undefined);
    const flags = [...b.flags, '--initial-cluster-state', 'existing'];
    const cluster = new RealCluster([
      { ...a, initialCluster: `a=${a.peerAddress}`, command },
      { ...b, flags },
    ]);
    t.after(() => cluster.kill());
    const [founder, joining] = [cluster.member(0), cluster.member(1)];
    founder.start();
    await founder.ready();
    await using caller = new client.Client({ endpoints: founder.address });
    await new client.Members(caller).add({ peerAddress: b.peerAddress });
    joining.start();
    await joining.ready();
    await caller.put('key', 'value');
    await cluster.caughtUp();
    assert.equal(await valueIn(joining, 'key'), 'value');
  });

  test('run each write once while they are upgraded behind a gateway', async (t) => {
    const options = { gateways: 1, command };
    const { cluster, endpoints } = await startLockstepGateways(t, options);
    const caller = new client.Client({ endpoints });
    t.after(() => caller.close());
    let writes = 0;
    const write = async (count: number): Promise<void> => {
      for (let left = count; left > 0; left--) await caller.put('counter', String(++writes));
    };
    await write(50);
    for (const member of cluster.members) {
      await member.stop();
      await write(50);
      await member.run();
      await write(50);
    }
    assert.equal((await caller.get('counter'))?.version, writes);
    await using direct = new client.Client({ endpoints: cluster.endpoints });
    assert.equal((await direct.range({ prefix: '' })).count, 1, 'no receipts are stored');
  });
});

async function startMixedLoad(t: TestContext, cluster: RealCluster): Promise<Load> {
  const libraries = [client, (await releasedVersion()).client];
  return startLoad(t, cluster, { clients: 6, rate: 120, libraries });
}

async function checkLoad(load: Load, cluster?: RealCluster): Promise<void> {
  await load.check(cluster);
  assert.deepEqual(
    load.errors.filter(({ retryable, ambiguous }) => !retryable && !ambiguous),
    [],
  );
}

/**
 * Waits until the cluster is at the highest version that all members support, and returns this
 * version.
 */
function highestVersion({ members, describe }: RealCluster): Promise<number> {
  const reached = async () => {
    const statuses = await Promise.all(members.map((member) => member.status()));
    const highest = Math.min(...statuses.map(({ clusterVersions }) => clusterVersions.highest));
    return statuses.every(({ clusterVersion }) => clusterVersion === highest) && highest;
  };
  return until('the cluster is at its highest version', reached, { describe });
}

/**
 * Restarts a member with the given program after more writes than the other members keep in their
 * logs.
 */
async function installSnapshot(
  cluster: RealCluster,
  member: MemberProcess,
  command?: string,
): Promise<void> {
  await member.stop();
  const value = `while ${member.name} was down `.repeat(2_000);
  const endpoints = cluster.others(member).map(({ address }) => address);
  await using writer = new client.Client({ endpoints });
  for (let at = 0; at < 10; at++) await writer.put('large', `${at} ${value}`);
  member.start(command);
  await member.program.said(/"event":"snapshot_installed"/);
  await cluster.caughtUp();
  assert.equal(await valueIn(member, 'large'), `9 ${value}`);
}

/** Reads a key from the state of the member itself, without the leader. */
async function valueIn({ address }: MemberProcess, key: string): Promise<string | undefined> {
  await using reader = new client.Client({ endpoints: address, learnEndpoints: false });
  return (await reader.get(key, { serializable: true }))?.value;
}
