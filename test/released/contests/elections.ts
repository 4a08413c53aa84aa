import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Observer } from '../../../recipes/election/test/support/elections.ts';
import { gaps, join, type Start } from '../../../recipes/election/test/support/periodic-jobs.ts';
import type { Version } from '../../support/versions.ts';
import { startBoth } from './pairs.ts';

export function testElections(first: Version, second: Version): void {
  const way = `from the ${first.name} to the ${second.name} version`;
  const both = 'both versions lead';

  test(`leadership passes ${way} when the leader resigns, and back when the next leader is disconnected`, async (t) => {
    const [cluster, one, two] = await startBoth(t, first, second);
    const here = new first.election.Election(one.client, 'boss', { ttl: 5 });
    const there = new second.election.Election(two.client, 'boss', { ttl: 5 });
    const leading = await here.campaign();
    const next = there.campaign();
    await cluster.advance(500);
    assert.equal(there.isLeader, false, both);
    await leading.resign();
    await cluster.advance(500);
    assert.equal(there.isLeader, true, 'the resignation wakes the candidate');
    const again = here.campaign();
    await cluster.advance(500);
    assert.equal(here.isLeader, false, both);
    two.cutOff(true);
    await cluster.advanceUntil(again, 15_000);
    assert.equal(
      (await next).remainingMs(),
      0,
      'the disconnected leader must treat its term as ended',
    );
  });

  test(`an observer of the ${second.name} version reads the value and identity of a leader of the ${first.name} version`, async (t) => {
    const [cluster, one, two] = await startBoth(t, first, second);
    const there = new second.election.Election(two.client, 'boss');
    const { seen } = new Observer(t, there);
    const options = { value: 'a', identity: 'host-1', metadata: { zone: 'x' } };
    const term = await new first.election.Election(one.client, 'boss', options).campaign();
    await cluster.advance(100);
    await term.proclaim('a is ready');
    await cluster.advance(100);
    assert.deepEqual(seen, ['nobody', 'a', 'a is ready']);
    const leader = await there.leader();
    assert.deepEqual(
      [leader?.value, leader?.identity, leader?.metadata, leader?.token],
      ['a is ready', 'host-1', { zone: 'x' }, term.token],
    );
  });

  for (const [reason, options, transfers] of [
    ['the leader transfers its term to a candidate of that version', { identity: 'chosen' }, true],
    ['a candidate of that version has the highest priority', { priority: 1 }, false],
  ] as const) {
    test(`leadership passes ${way} when ${reason}`, async (t) => {
      const [cluster, one, two] = await startBoth(t, first, second);
      const term = await new first.election.Election(one.client, 'boss').campaign();
      const earlier = new first.election.Election(one.client, 'boss');
      earlier.campaign().catch(() => {});
      await cluster.advance(100);
      const better = new second.election.Election(two.client, 'boss', options);
      better.campaign().catch(() => {});
      await cluster.advance(100);
      await (transfers ? term.transferTo('chosen') : term.resign());
      await cluster.advance(500);
      assert.deepEqual([earlier.isLeader, better.isLeader], [false, true]);
    });
  }

  test(`a periodic job passes ${way} with one run per period when its leader is disconnected`, async (t) => {
    const everyMs = 10_000;
    const [cluster, { client, cutOff }] = await startBoth(t, first, second);
    const starts: Start[] = [];
    join(t, cluster, { by: first.name, starts, everyMs, version: first, client });
    await cluster.advance(100);
    join(t, cluster, { by: second.name, starts, everyMs, version: second });
    await cluster.advance(everyMs + 500);
    cutOff(true);
    await cluster.advance(2.5 * everyMs);
    assert.deepEqual(
      starts.map(({ by, run }) => `${by} ${run.number}`),
      [`${first.name} 1`, `${first.name} 2`, `${second.name} 3`, `${second.name} 4`],
    );
    assert.deepEqual(starts[2]?.run.lastStartedAt, starts[1]?.run.startedAt);
    for (const gap of gaps(starts)) assert.ok(gap >= everyMs, `${gap} ms from start to start`);
  });
}
