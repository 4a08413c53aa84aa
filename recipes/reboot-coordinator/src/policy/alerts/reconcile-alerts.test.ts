import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clearMs, noAlerts, reconcileAlerts, withOpened } from './reconcile-alerts.ts';

const hourMs = 3_600_000;

function down(group: string, from: number, to = from, graceMs = 0) {
  return Array.from({ length: to - from + 1 }, (_, at) => {
    const host = `${group}-${from + at}`;
    const alert = { kind: 'cannot tell', group, host, reason: 'it is away' };
    return { id: host, incident: host, subjects: [`host ${host}`], graceMs, alert };
  });
}

/** Returns a function that reconciles at a time, and lists the resulting messages. */
function receiver(beyondCap = 'join', open = []) {
  let state = { ...noAlerts, open };
  return (conditions, now) => {
    const { send, resolve, state: next } = reconcileAlerts(conditions, state, now, beyondCap);
    state = { ...next, open: next.open.filter((one) => !resolve.includes(one)) };
    for (const { alert, ...rest } of send)
      state = withOpened(state, { ...rest, id: alert.host }, now);
    return [
      ...resolve.map(({ id }) => `${id} resolved`),
      ...send.map(({ alert }) => `${alert.host}: ${alert.reason}`),
    ];
  };
}

test('an incident must last its grace period without a break', () => {
  const at = receiver();
  const away = down('web', 1, 1, 100);
  assert.deepEqual([at(away, 0), at([], 90), at(away, 100), at(away, 199)], [[], [], [], []]);
  assert.deepEqual([at(away, 200), at(away, 300)], [['web-1: it is away'], []]);
});

test('a brief recovery resolves nothing', () => {
  const at = receiver();
  at(down('web', 1), 0);
  assert.deepEqual([at([], 1), at(down('web', 1), clearMs), at([], 2 * clearMs)], [[], [], []]);
  assert.deepEqual(at([], 3 * clearMs), ['web-1 resolved']);
});

test('the tenth alert of a group covers the others until the last one is over', () => {
  const at = receiver();
  assert.deepEqual(at([...down('old', 1, 13), ...down('db', 1)], 0).slice(8), [
    'old-9: it is away',
    'old-10: it is away (and 3 more like this)',
    'db-1: it is away',
  ]);
  at(down('old', 13), 1);
  assert.equal(at(down('old', 13), 1 + clearMs).includes('old-10 resolved'), false);
  at([], hourMs);
  assert.deepEqual(at([], hourMs + clearMs), ['old-10 resolved']);
});

test('beyond the cap, a later incident joins an open alert, or gets one if none is left', () => {
  const at = receiver();
  at(down('old', 1, 10), 0);
  assert.deepEqual(at(down('old', 11), 1), []);
  assert.equal(at(down('old', 11), 1 + clearMs).length, 9);
  at([], 2 * clearMs);
  assert.deepEqual(at([], 3 * clearMs), ['old-10 resolved']);
  assert.deepEqual(at(down('old', 12), 4 * clearMs), ['old-12: it is away']);
});

test('where nothing is resolved, a later incident gets its alert in the next hour', () => {
  const at = receiver('wait');
  const counts = [
    [10, 0],
    [11, 60_000],
    [11, hourMs],
  ].map(([to, now]) => at(down('old', 1, to), now).length);
  assert.deepEqual(counts, [10, 0, 1]);
});

test('an alert that has only a subject covers its whole incident, even after the subject leaves it', () => {
  const at = receiver('join', [{ id: 'first', subject: 'host web-1', covers: [] }]);
  const [one, other] = down('web', 1, 2).map((each) => ({ ...each, incident: 'v2' }));
  assert.deepEqual([at([one, other], 0), at([other], 1), at([other], hourMs)], [[], [], []]);
});
