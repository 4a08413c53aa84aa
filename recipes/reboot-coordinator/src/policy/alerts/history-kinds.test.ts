import assert from 'node:assert/strict';
import { test } from 'node:test';
import { problemTraits } from '../diagnosis/problem-kinds.ts';
import type { HistoryKind } from '../records/record-types.ts';
import { historyTraitsOf, notifiedKinds } from './history-kinds.ts';

test('every alert that a problem raises has a subject and reaches webhooks by default', () => {
  for (const [problem, { alert }] of Object.entries(problemTraits)) {
    if (alert === undefined) continue;
    const { isNotified, alertSubject } = historyTraitsOf(alert);
    assert.ok(isNotified && alertSubject !== undefined, problem);
  }
});

test('a kind that a newer version wrote neither raises nor resolves an alert', () => {
  for (const kind of ['from the future', 'constructor'])
    assert.deepEqual(historyTraitsOf(kind as HistoryKind), {
      isNotified: false,
      alertSubject: undefined,
      resolves: false,
    });
});

test('notifiedKinds starts with the released kinds, in their released order', () => {
  const released = [
    ...['granted', 'done', 'given back', 'failed', 'overdue', 'breaker open', 'released'],
    ...['unknown group', 'id in use twice', 'unplanned reboot', 'quarantined', 'version blocked'],
    ...['stands still', 'cannot tell', 'long wait'],
  ];
  assert.deepEqual(notifiedKinds.slice(0, released.length), released);
});
