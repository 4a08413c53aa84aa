import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HistoryKind } from '@lockstep/reboot-coordinator/internal/policy';
import { rolloutsIn, timeAxisOf } from './timeline.ts';

const entry = (minute: number, kind: HistoryKind, host: string) => ({
  kind,
  host,
  group: 'web',
  by: 'agent',
  at: minute * 60_000,
});

test('rolloutsIn() has the steps of each reboot since the last long pause', () => {
  const rollouts = rolloutsIn([
    entry(0, 'granted', 'old'),
    entry(1, 'done', 'old'),
    entry(1000, 'granted', 'a'),
    entry(1001, 'rebooting', 'a'),
    entry(1002, 'paused', 'a'),
    entry(1003, 'granted', 'b'),
    entry(1004, 'done', 'a'),
    entry(1005, 'failed', 'b'),
  ]);
  const texts = rollouts
    .get('web')
    ?.map(({ host, steps, end }) => [
      host,
      ...steps.map(
        ({ kind, from, to }) => `${kind} ${to === undefined ? 'on' : (to - from) / 60_000}`,
      ),
      end?.kind,
    ]);
  assert.deepEqual(texts, [
    ['a', 'granted 1', 'rebooting 3', 'done'],
    ['b', 'granted 2', 'failed on', undefined],
  ]);
});

test('a failed update stays in its rollout until the host reaches that version or a newer one', () => {
  const versionsAfter = (minute: number, ...steps: [HistoryKind, string?][]) =>
    rolloutsIn([
      entry(0, 'granted', 'a'),
      { ...entry(1, 'failed', 'a'), version: '6.2' },
      entry(2, 'released', 'a'),
      ...steps.map(([kind, version], at) => ({ ...entry(minute + at, kind, 'a'), version })),
    ])
      .get('web')
      ?.map(({ version }) => version);
  assert.deepEqual(versionsAfter(3, ['granted'], ['done', '6.1']), ['6.2', '6.1']);
  assert.deepEqual(versionsAfter(1000, ['granted'], ['done', '6.1']), ['6.1']);
  assert.deepEqual(versionsAfter(3, ['granted'], ['given back'], ['granted'], ['done', '6.1']), [
    '6.2',
    '6.1',
  ]);
  assert.deepEqual(versionsAfter(3, ['granted'], ['done', '6.2']), ['6.2']);
  assert.deepEqual(versionsAfter(3, ['granted'], ['done', '6.10']), ['6.10']);
});

test('a reboot has the version that it booted, or the one that it failed on', () => {
  const versionAfter = (...steps) => {
    const entries = steps.map(([kind, version], at) => ({ ...entry(at, kind, 'a'), version }));
    return rolloutsIn(entries).get('web')[0].version;
  };
  assert.equal(versionAfter(['granted', 'v2']), 'v2');
  assert.equal(versionAfter(['granted', 'v1'], ['done', 'v2']), 'v2');
  assert.equal(versionAfter(['granted', 'v2'], ['failed', 'v2'], ['done', 'v1']), 'v2');
  assert.equal(versionAfter(['granted'], ['done']), undefined);
});

test("only a host's latest reboot is listed, and a failure in its canary period marks it", () => {
  const kinds = ['granted', 'done', 'granted', 'done', 'failed'] as const;
  const reboots = rolloutsIn(kinds.map((kind, at) => entry(at, kind, 'a'))).get('web');
  assert.deepEqual(
    reboots.map(({ from, end, hasFailed }) => [from / 60_000, end.kind, hasFailed]),
    [[2, 'done', true]],
  );
});

test("timeAxisOf() spans the fleet's latest rollout, across all groups", () => {
  const axisAt = (now: number, entries: ReturnType<typeof entry>[]): number[] => {
    const { from, to } = timeAxisOf([...rolloutsIn(entries).values()].flat(), now * 60_000);
    return [from / 60_000, to / 60_000];
  };
  const db = [entry(0, 'granted', 'db'), entry(10, 'done', 'db')].map((one) => ({
    ...one,
    group: 'db',
  }));
  const granted = entry(10, 'granted', 'a');
  assert.deepEqual(axisAt(15, [...db, granted]), [0, 15]);
  assert.deepEqual(axisAt(900, [...db, granted, entry(20, 'done', 'a')]), [0, 20]);
  assert.deepEqual(axisAt(900, [...db, granted, entry(20, 'failed', 'a')]), [0, 25]);
  assert.deepEqual(axisAt(905, [...db, entry(900, 'granted', 'a')]), [900, 905]);
});
