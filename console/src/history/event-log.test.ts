import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import { EventLog, type LoggedEvent } from './event-log.ts';

const event = (revision: number): LoggedEvent => ({
  verb: 'changed',
  key: 'a' as ByteString,
  modRevision: revision,
  before: undefined,
  after: '',
  writtenAt: undefined,
  author: undefined,
});
const revisions = (log: EventLog) => log.events.map(({ modRevision }) => modRevision);

test('an event log keeps the latest events, newest first', () => {
  const log = new EventLog(3);
  for (let revision = 1; revision <= 5; revision++) log.add(event(revision));
  assert.deepEqual(revisions(log), [5, 4, 3]);
});

test('a paused event log counts new events and shows them after resume()', () => {
  const log = new EventLog(3);
  log.add(event(1));
  log.pause('button');
  log.pause('pointer');
  for (let revision = 2; revision <= 6; revision++) log.add(event(revision));
  log.resume('pointer');
  assert.deepEqual([revisions(log), log.missedCount], [[1], 5]);
  log.resume('button');
  assert.deepEqual([revisions(log), log.missedCount], [[6, 5, 4], 0]);
});

test('an event that the history and the watch both report is shown once, whichever comes first', () => {
  const log = new EventLog(9);
  log.add(event(2));
  log.fill([event(3), event(2), event(1)]);
  log.add(event(3));
  log.add(event(4));
  assert.deepEqual(revisions(log), [4, 3, 2, 1]);
});
