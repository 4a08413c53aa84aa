import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import type { SnapshotMeta } from '../../src/core/raft/types.ts';
import { readDataDirectory, writeDataDirectory } from '../../src/storage/data-directory.ts';
import { CorruptionError, DataDirectoryError } from '../../src/storage/errors.ts';
import { SnapshotFiles } from '../../src/storage/snapshots/snapshot-files.ts';
import { SimDisk } from '../../testing/sim-disk.ts';
import {
  diskWith,
  type Files,
  fileMutations,
  filesOf,
  mutatedFiles,
} from '../support/fuzz/files.ts';
import {
  byteMutations,
  fuzz,
  fuzzRuns,
  largestArrayAllocated,
  mutatedBytes,
} from '../support/fuzz/fuzz.ts';
import { testIdentity } from '../support/logs.ts';
import { Scheduler } from '../support/scheduler.ts';

const membership = {
  voters: ['1', '2', '3'],
  outgoing: [],
  learners: ['9'],
  learnersNext: [],
  autoLeave: false,
};

interface Saved {
  readonly index: number;
  readonly term: number;
  readonly chunks: readonly Uint8Array[];
}

const chunk = fc
  .tuple(fc.nat(255), fc.integer({ min: 1, max: 3000 }))
  .map(([fill, size]) => Uint8Array.from({ length: size }, (_, at) => (fill + at * 7) & 255));
const saved: fc.Arbitrary<Saved> = fc.record({
  index: fc.integer({ min: 1, max: 900 }),
  term: fc.integer({ min: 1, max: 9 }),
  chunks: fc.array(chunk, { maxLength: 4 }),
});
const histories = fc
  .uniqueArray(saved, { minLength: 1, maxLength: 3, selector: ({ index }) => index })
  .map((list) => [...list].sort((left, right) => left.index - right.index));

function metaOf({ index, term }: Saved): SnapshotMeta {
  return { index, term, membership };
}

function filesAfter(history: readonly Saved[]): Files {
  const scheduler = new Scheduler();
  const disk = new SimDisk({ seed: 3, schedule: scheduler.schedule });
  const files = new SnapshotFiles(disk, testIdentity);
  for (const each of history) {
    const writer = files.create(metaOf(each));
    for (const bytes of each.chunks) {
      writer.write(bytes, (error) => assert.equal(error, undefined));
      scheduler.settle();
    }
    writer.finish((error) => assert.equal(error, undefined));
    scheduler.settle();
  }
  return filesOf(disk);
}

const nameOf = ({ index, term }: Saved) =>
  `snapshot-${index.toString(16).padStart(16, '0')}-${term.toString(16).padStart(16, '0')}.snap`;

const damage = fc.array(
  fileMutations([
    nameOf({ index: 1000, term: 1, chunks: [] }),
    nameOf({ index: 1, term: 1, chunks: [] }),
    `${nameOf({ index: 1000, term: 1, chunks: [] })}.tmp`,
    'snapshot-1.snap',
  ]),
  { minLength: 1, maxLength: 3 },
);

/** Returns the newest valid snapshot, and its content as text. */
function opened(files: Files): { files: SnapshotFiles; state: string | undefined } {
  let chunks: Uint8Array[] = [];
  const disk = diskWith(files, new Scheduler());
  const found = new SnapshotFiles(disk, testIdentity, (snapshot) => {
    chunks = [];
    for (const bytes of snapshot.chunks()) chunks.push(bytes.slice());
  });
  const { newest } = found;
  if (newest === undefined) return { files: found, state: undefined };
  return { files: found, state: stateOf(newest.meta, chunks) };
}

function stateOf(meta: SnapshotMeta, chunks: readonly Uint8Array[]): string {
  return JSON.stringify([meta, chunks.map((bytes) => Buffer.from(bytes).toString('base64'))]);
}

describe('opening damaged snapshot files', () => {
  test('restores the newest valid snapshot, or fails with an error that has the file and offset', async () => {
    const seen = { newest: 0, older: 0, none: 0, refused: 0 };
    await fuzz(500, fc.tuple(histories, damage), ([history, mutations]) => {
      const before = filesAfter(history);
      const changed = mutatedFiles(before, mutations, (name) => name.startsWith('snapshot-'));
      const states = history.map((each) => stateOf(metaOf(each), each.chunks));
      let found: ReturnType<typeof opened>;
      try {
        found = opened(changed);
      } catch (error) {
        // The header is valid but has another member id or a newer format.
        assert.ok(error instanceof DataDirectoryError, `${error}`);
        seen.refused++;
        return;
      }
      for (const error of found.files.damaged) {
        assert.ok(error instanceof CorruptionError);
        assert.ok(changed.has(error.file));
        assert.ok(error.offset >= 0 && error.offset <= (changed.get(error.file)?.length ?? 0));
        assert.match(error.message, /snapshot-[0-9a-f-]+\.snap.*offset \d+/);
      }
      // An undamaged snapshot is used unless a newer snapshot is valid too.
      const whole = history.findLastIndex((each) => {
        const [was, is] = [before.get(nameOf(each)), changed.get(nameOf(each))];
        return was !== undefined && is !== undefined && Buffer.compare(was, is) === 0;
      });
      if (found.state === undefined) {
        assert.equal(whole, -1);
        seen.none++;
        return;
      }
      const at = states.indexOf(found.state);
      assert.ok(at >= 0, 'the content was never written');
      assert.ok(at >= whole, `snapshot ${at} was taken, and ${whole} is whole`);
      if (at === states.length - 1) seen.newest++;
      else seen.older++;
    });
    const runs = fuzzRuns(500);
    for (const count of [seen.newest, seen.older, seen.none]) {
      assert.ok(count > runs / 30, JSON.stringify(seen));
    }
  });

  test('allocates no more than the largest file', () =>
    fuzz(120, fc.tuple(histories, damage), ([history, mutations]) => {
      const changed = mutatedFiles(filesAfter(history), mutations, (name) =>
        name.startsWith('snapshot-'),
      );
      const largest = Math.max(1, ...[...changed.values()].map(({ length }) => length));
      const asked = largestArrayAllocated(() => {
        try {
          opened(changed);
        } catch (error) {
          assert.ok(error instanceof DataDirectoryError, `${error}`);
        }
      });
      assert.ok(asked <= largest + 64, `${asked} bytes were allocated for files of ${largest}`);
    }));
});

test('a damaged identity file is refused with its name, or has the same content as before', async () => {
  const scheduler = new Scheduler();
  const disk = new SimDisk({ seed: 3, schedule: scheduler.schedule });
  const identity = { ...testIdentity, name: 'a' };
  writeDataDirectory(disk, { identity, complete: true }, () => {});
  scheduler.settle();
  const [bytes] = filesOf(disk).values();
  assert.ok(bytes !== undefined);
  let refused = 0;
  const changes = fc.array(byteMutations, { minLength: 1, maxLength: 3 });
  await fuzz(1000, changes, (mutations) => {
    const changed = mutatedBytes(bytes, mutations);
    try {
      const found = readDataDirectory(
        diskWith(new Map([['identity.json', changed]]), new Scheduler()),
      );
      assert.deepEqual(found, { identity, complete: true });
    } catch (error) {
      assert.ok(error instanceof DataDirectoryError, `${error}`);
      assert.match(error.message, /identity\.json|newer version of Lockstep/);
      refused++;
    }
  });
  assert.ok(refused > fuzzRuns(1000) / 2);
});
