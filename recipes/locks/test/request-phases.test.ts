import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextPhase, waitedForIn } from '../src/waiting/request-phases.ts';

const [free, one, other] = [{ hasTurn: true }, { hasTurn: false }, { hasTurn: false }];
const events = {
  defer: { kind: 'defer' },
  admit: { kind: 'admit' },
  open: { kind: 'open', session: {} },
  take: { kind: 'join', entries: [free] },
  join: { kind: 'join', entries: [one] },
  joinBoth: { kind: 'join', entries: [one, other] },
  block: { kind: 'block', entry: one },
  unblock: { kind: 'unblock', entry: one },
  unblockOther: { kind: 'unblock', entry: other },
  grant: { kind: 'grant' },
  shed: { kind: 'shed' },
  retry: { kind: 'retry' },
};

for (const [history, kind, waitedFor] of [
  ['admit', 'opening', 'store'],
  ['admit open', 'joining', 'store'],
  ['admit open take', 'granted', 'store'],
  ['admit open join', 'locating', 'store'],
  ['admit open join unblock', 'claiming', 'store'],
  ['admit open join block', 'queued', 'lock'],
  ['admit open join block unblock', 'claiming', 'lock'],
  ['admit open join block unblock block', 'queued', 'lock'],
  ['admit open joinBoth unblockOther block', 'queued', 'lock'],
  ['admit open joinBoth unblockOther block unblock', 'claiming', 'lock'],
  ['admit open join block retry admit', 'opening', 'store'],
  ['admit open joinBoth block unblock block unblockOther', 'queued', 'lock'],
  ['defer shed retry admit', 'opening', 'lock'],
  ['defer', 'deferred', 'lock'],
  ['defer admit open', 'joining', 'lock'],
  ['defer shed', 'shed', 'lock'],
  ['defer shed admit', 'shed', 'lock'],
  ['admit open join block shed grant', 'shed', 'lock'],
  ['admit open shed', 'joining', 'store'],
  ['admit open join block unblock shed', 'claiming', 'lock'],
]) {
  test(`after "${history}", a request is ${kind} and waits for the ${waitedFor}`, () => {
    const phase = history.split(' ').reduce((before, name) => nextPhase(before, events[name]), {
      kind: 'arriving',
      wasDelayed: false,
    });
    assert.deepEqual([phase.kind, waitedForIn(phase)], [kind, waitedFor]);
  });
}
