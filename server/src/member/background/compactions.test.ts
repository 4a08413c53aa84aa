import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type CompactionEvents, Compactions } from './compactions.ts';

test('a follower whose history grows slowly compacts at two thirds of its quota', () => {
  const store = {
    revision: 0,
    compactRevision: 0,
    sweptRevision: 0,
    stateBytes: 0,
    liveBytes: 0,
    events: [],
  };
  const proposedAt: number[] = [];
  const events: unknown = {
    disk: { roomBytes: Infinity },
    quota: { bytes: 100 },
    machine: () => ({ store, archive: { bytes: 0, exceeds: () => false } }),
    leads: () => false,
    propose: () => proposedAt.push(store.stateBytes),
  };
  const compactions = new Compactions(
    {
      autoCompaction: { mode: 'periodic', retentionTicks: 36_000, revisions: 0, everyTicks: 3_600 },
      archiveBytes: 0,
      archiveRetentionMs: 0,
    },
    events as CompactionEvents,
  );
  while (store.stateBytes < 100) {
    store.stateBytes = ++store.revision;
    compactions.tick();
  }
  assert.deepEqual(proposedAt, [67]);
});
