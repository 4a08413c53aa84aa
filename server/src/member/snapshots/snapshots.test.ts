import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testIdentity } from '../../../test/support/logs.ts';
import { SimDisk } from '../../../testing/sim-disk.ts';
import { thisBuild } from '../../core/cluster/cluster-version.ts';
import { Machine } from '../../core/state-machine.ts';
import { SnapshotFiles } from '../../storage/snapshots/snapshot-files.ts';
import type { IncomingLink } from '../peers/incoming-link.ts';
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

test('a received snapshot is restored one chunk per turn', () => {
  let received = 0;
  const last = { bytes: 0, logBytesAt: 0, recoveredIndex: 0 };
  const snapshots = makeSnapshots({ logBytesMin: 1, last }, { received: () => received++ });
  const link = { memberId: '2' } as IncomingLink;
  const meta = { index: 5, term: 1, membership };
  const chunks = Array.from(new Machine().image().chunks(), (chunk) => chunk.slice());
  snapshots.receive(link, { type: 'snapshotBegin', term: 1, meta });
  for (const [number, chunk] of chunks.entries()) {
    snapshots.receive(link, { type: 'snapshotChunk', index: 5, number, chunk });
  }
  snapshots.receive(link, { type: 'snapshotEnd', index: 5, count: chunks.length });
  for (const _ of chunks) assert.equal(snapshots.step(), true);
  assert.equal(received, 0);
  assert.equal(snapshots.step(), false);
  assert.equal(received, 1);
});

test("a former leader's snapshot is rejected, and the current leader's continues", () => {
  const [received, answers] = [[], []];
  const last = { bytes: 0, logBytesAt: 0, recoveredIndex: 0 };
  const events = { term: () => 2, received: ({ from }) => received.push(from) };
  const snapshots = makeSnapshots({ logBytesMin: 1, last }, events);
  const [former, current] = ['former', 'current'].map((memberId) => ({
    memberId,
    answer: ({ ok }) => answers.push([memberId, ok]),
  }));
  const meta = { index: 5, term: 1, membership };
  const chunks = Array.from(new Machine().image().chunks(), (chunk) => chunk.slice());
  snapshots.receive(current, { type: 'snapshotBegin', term: 2, meta });
  snapshots.receive(former, { type: 'snapshotBegin', term: 1, meta });
  for (const [number, chunk] of chunks.entries())
    snapshots.receive(current, { type: 'snapshotChunk', index: 5, number, chunk });
  snapshots.receive(current, { type: 'snapshotEnd', index: 5, count: chunks.length });
  while (snapshots.step());
  assert.deepEqual([received, answers], [['current'], [['former', false]]]);
});
