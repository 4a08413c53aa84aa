import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Progress } from './progress.ts';

const limits = { inflightMessagesMax: 2, inflightBytesMax: 1000 };

function replicating(match: number): Progress {
  const progress = new Progress('2', match + 1, limits);
  progress.match = match;
  progress.becomeReplicate();
  return progress;
}

test('a probe is only repeated after a heartbeat reply', () => {
  const progress = new Progress('2', 5, limits);
  assert(!progress.paused);
  progress.sent(7, 100);
  assert(progress.paused);
  assert.equal(progress.next, 5, 'a probe does not advance the next index');
  progress.heartbeatReplied();
  assert(!progress.paused);
});

test('an acknowledged probe permits the next append and advances both indexes', () => {
  const progress = new Progress('2', 5, limits);
  progress.sent(7, 100);
  assert(progress.confirm(7));
  assert.deepEqual([progress.match, progress.next, progress.paused], [7, 8, false]);
});

test('an outdated acknowledgment is ignored', () => {
  const progress = replicating(7);
  assert(!progress.confirm(6));
  assert(!progress.confirm(7));
  assert.deepEqual([progress.match, progress.next], [7, 8]);
});

test('replication is pipelined up to the message limit', () => {
  const progress = replicating(4);
  progress.sent(6, 10);
  assert(!progress.paused);
  progress.sent(9, 10);
  assert.deepEqual([progress.next, progress.inflightCount, progress.paused], [10, 2, true]);
  // The first append is acknowledged, the second is still in flight.
  progress.confirm(8);
  assert.deepEqual([progress.inflightCount, progress.paused], [1, false]);
  progress.confirm(9);
  assert.equal(progress.inflightCount, 0);
});

test('replication is pipelined up to the byte limit', () => {
  const progress = replicating(4);
  progress.sent(5, 1000);
  assert(progress.paused);
  progress.confirm(5);
  assert(!progress.paused);
});

test('a refusal during replication resets the next index to the match index', () => {
  const progress = replicating(4);
  progress.sent(6, 10);
  progress.sent(9, 10);
  assert(progress.refuse(6, 5));
  assert.deepEqual([progress.state, progress.next, progress.inflightCount], ['probe', 5, 0]);
});

test('a refusal at or below the match index is ignored', () => {
  const progress = replicating(4);
  assert(!progress.refuse(4, 2));
  assert(!progress.refuse(3, 2));
  assert.equal(progress.state, 'replicate');
});

test('a refused probe continues from the hint, or at least one entry earlier', () => {
  const cases: [match: number, hint: number, next: number][] = [
    [0, 3, 4],
    [0, 9, 9],
    // The follower has no earlier entry to compare.
    [0, 20, 21],
  ];
  for (const [match, hint, next] of cases) {
    const progress = new Progress('2', 10, limits);
    progress.match = match;
    progress.sent(12, 10);
    assert(progress.refuse(9, hint));
    assert.deepEqual([progress.next, progress.paused], [next, false], `${match} ${hint}`);
  }
});

test('a refusal that contradicts the match index is ignored', () => {
  const progress = new Progress('2', 6, limits);
  progress.match = 5;
  progress.sent(7, 10);
  assert(!progress.refuse(5, 2));
  assert.deepEqual([progress.next, progress.paused], [6, true]);
});

test('after a new connection, a probe finds out whether the follower still has its entries', () => {
  const progress = replicating(7);
  progress.sent(9, 10);
  progress.connected();
  assert.deepEqual([progress.state, progress.match, progress.next], ['probe', 0, 8]);
  progress.connected();
  assert.deepEqual([progress.confirmed, progress.next], [7, 8]);
  progress.confirm(7);
  assert.deepEqual([progress.match, progress.confirmed], [7, 0]);
});

test('a refusal of an earlier probe is ignored', () => {
  const progress = new Progress('2', 10, limits);
  progress.sent(12, 10);
  assert(!progress.refuse(7, 3));
  assert.deepEqual([progress.next, progress.paused], [10, true]);
});

test('appends pause while a snapshot is being sent', () => {
  const progress = replicating(4);
  progress.sent(6, 10);
  progress.becomeSnapshot(20);
  assert(progress.paused);
  progress.heartbeatReplied();
  assert(progress.paused);
  assert.equal(progress.inflightCount, 0);
});

test('appends continue after the snapshot index', () => {
  const progress = replicating(4);
  progress.becomeSnapshot(20);
  progress.becomeProbe();
  assert.deepEqual([progress.state, progress.next], ['probe', 21]);
});

test('appends continue after the match index if the snapshot failed', () => {
  const progress = replicating(4);
  progress.becomeSnapshot(20);
  progress.snapshotIndex = 0;
  progress.becomeProbe();
  assert.equal(progress.next, 5);
});

test('a follower can acknowledge entries that were not sent', () => {
  const progress = new Progress('2', 5, limits);
  assert(progress.confirm(30));
  assert.deepEqual([progress.match, progress.next], [30, 31]);
});
