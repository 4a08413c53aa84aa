import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as client from '@lockstep/client';
import * as locks from '@lockstep/locks';
import { releasedCommand } from '../../released/build.ts';
import { noHistory } from '../../released/history.ts';
import { latestRelease } from '../../released/releases.ts';
import { releasedVersion } from '../../released/version.ts';
import { gatewaysTo } from '../../support/gateways/gateways.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { testOneLockDuringUpgrade } from './released-lock-contest.ts';

testOneLockDuringUpgrade();

for (const isReleased of [true, false]) {
  test(`new clients and those of ${latestRelease} share a semaphore at a ${isReleased ? 'released' : 'new'} member, also through a gateway`, {
    skip: noHistory,
  }, async (t) => {
    const released = await releasedVersion();
    const command = isReleased ? await releasedCommand() : undefined;
    const { endpoints } = await startCluster(t, 1, [], command);
    const gateway = await gatewaysTo(t, [`http://${endpoints[0]}`], 1);
    await using old = new released.client.Client({ endpoints });
    await using direct = new client.Client({ endpoints });
    await using behind = new client.Client({ endpoints: gateway.endpoints });
    const theirs = new released.locks.Semaphore(old, 'a', { limit: 30 });
    const ours = [direct, behind].map((one) => new locks.Semaphore(one, 'a', { limit: 30 }));
    const heavy = await theirs.acquire({ weight: 10 });
    const tries = ours.flatMap((one) => Array.from({ length: 15 }, () => one.tryAcquire()));
    assert.equal((await Promise.all(tries)).filter((permit) => permit !== undefined).length, 20);
    const places: number[] = [];
    const permits: Promise<locks.Lock>[] = [];
    for (const one of [theirs, ...ours, theirs])
      places.push(await new Promise((onQueued) => permits.push(one.acquire({ onQueued }))));
    assert.deepEqual(places, [1, 2, 3, 4]);
    await heavy.release();
    await Promise.all(permits);
    assert.equal((await theirs.inspect()).inUse, 24);
    for (const permit of [...tries, ...permits]) await (await permit)?.release();
  });
}
