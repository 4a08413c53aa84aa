import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HistoryKind } from '@lockstep/reboot-coordinator/policy';
import { rolloutsIn } from './timeline.ts';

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
