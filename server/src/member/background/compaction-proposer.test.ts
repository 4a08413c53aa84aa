import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type CompactionEvents, CompactionProposer } from './compaction-proposer.ts';

/** Lets history grow under a quota of 100 bytes, and returns its size at the first compaction. */
function compactsAt({
  leads = true,
  sweptDeletionBytes = 0,
  liveBytes = 0,
  leaseBytes = 0,
  diskBytes = Infinity,
}) {
  const store = {
    revision: 0,
    compactRevision: 0,
    sweptRevision: 0,
    sweptDeletionBytes,
    stateBytes: 0,
    liveBytes,
    events: [],
  };
  const proposedAt: number[] = [];
  const events: unknown = {
    disk: { headroom: diskBytes, limits: [] },
    quota: { historyBytes: 100, limits: [], overflowBytes: () => 0 },
    machine: () => ({
      store,
      liveBytes: liveBytes + leaseBytes,
      archive: { bytes: 0, exceeds: () => false },
    }),
    leads: () => leads,
    propose: () => proposedAt.push(store.stateBytes - liveBytes),
  };
  const compactions = new CompactionProposer(
    {
      autoCompaction: { mode: 'periodic', retentionTicks: 36_000, revisions: 0, everyTicks: 3_600 },
      archiveBytes: 0,
      archiveRetentionMs: 0,
    },
    events as CompactionEvents,
  );
  while (store.revision < 100) {
    store.stateBytes = liveBytes + ++store.revision;
    compactions.tick();
  }
  return proposedAt[0];
}

test('history may take half of what keys and leases leave of the quota', () => {
  assert.equal(compactsAt({}), 51);
  assert.equal(compactsAt({ liveBytes: 20 }), 41);
  assert.equal(compactsAt({ liveBytes: 20, leaseBytes: 60 }), 11);
});

test('history is not given up for a quota that is full without it', () => {
  assert.equal(compactsAt({ liveBytes: 100 }), undefined);
});

test('only the leader compacts for a lack of disk space', () => {
  assert.equal(compactsAt({ leads: false, diskBytes: 140 }), undefined);
  assert.equal(compactsAt({ diskBytes: 80 }), 41);
});

test('the deletions at the compaction point count as history', () => {
  assert.equal(compactsAt({ sweptDeletionBytes: 30 }), 21);
});
