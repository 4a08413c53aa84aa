import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testIdentity } from '../../../test/support/logs.ts';
import { SimDisk } from '../../../testing/sim-disk.ts';
import { thisBuild } from '../../core/cluster/cluster-version.ts';
import { Machine } from '../../core/state-machine.ts';
import { SnapshotFiles } from '../../storage/snapshots/snapshot-files.ts';
import { Snapshots, type SnapshotsEvents, type SnapshotsSetup } from './snapshots.ts';

const membership = {
  voters: ['1'],
  outgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
};

function makeSnapshots(
  setup: Pick<SnapshotsSetup, 'logBytesMin' | 'last'> & Partial<SnapshotsSetup>,
  events: Partial<SnapshotsEvents>,
): Snapshots {
  const disk = new SimDisk({ seed: 1, schedule: () => {} });
  const files = new SnapshotFiles(disk, testIdentity);
  return new Snapshots(
    { files, build: thisBuild, logBytesMax: Number.POSITIVE_INFINITY, ...setup },
    {
      received: () => {},
      arriving: () => {},
      term: () => 1,
      monotonicMs: () => 0,
      finished: () => {},
      saved: () => {},
      failed: (error) => assert.fail(error),
      wake: () => {},
      ...events,
    },
  );
}

test('a snapshot is saved at the latest when the log has grown by its maximum', () => {
  const savesAt = (logBytes: number): boolean => {
    let saves = false;
    const last = { bytes: 1_000, logBytesAt: 0, recoveredIndex: 0 };
    const limits = { logBytesMin: 10, logBytesMax: 200, last };
    const snapshots = makeSnapshots(limits, { wake: () => (saves = true) });
    snapshots.considerSaving(new Machine(), { meta: { index: 5, term: 1, membership }, logBytes });
    return saves;
  };
  assert.deepEqual([savesAt(199), savesAt(200)], [false, true]);
});

test('after a start, a snapshot is saved once the log is applied, if the log is long enough', () => {
  const savesAt = (logBytes: number, index: number): boolean => {
    let saves = false;
    const last = { bytes: 100, logBytesAt: 1_000, recoveredIndex: 7 };
    const snapshots = makeSnapshots({ logBytesMin: 1, last }, { wake: () => (saves = true) });
    snapshots.considerSaving(new Machine(), { meta: { index, term: 1, membership }, logBytes });
    return saves;
  };
  assert.equal(savesAt(1_100, 6), false);
  assert.equal(savesAt(1_100, 7), true);
  assert.equal(savesAt(1_099, 7), false);
});

test('a log of many small entries is saved before it would fill the heap at a start', () => {
  const savesAt = (index: number): boolean => {
    const last = { bytes: 1e9, logBytesAt: 0, recoveredIndex: 0 };
    const snapshots = makeSnapshots({ logBytesMin: 10, logBytesMax: 17_600_000, last }, {});
    const meta = { index, term: 1, membership };
    snapshots.considerSaving(new Machine(), { meta, logBytes: 40 * index });
    return snapshots.isSaving;
  };
  assert.deepEqual([savesAt(99_999), savesAt(100_000)], [false, true]);
});
