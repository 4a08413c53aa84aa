import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Disk } from '../../src/io-interfaces.ts';
import { diskKinds, type TestDisk } from '../support/disks.ts';
import {
  appended,
  closed,
  entriesOf,
  entriesOnDisk,
  entryOf,
  newLog,
  openLog,
} from '../support/logs.ts';

const hardState = { term: 3, vote: '22', commit: 2 };

for (const { kind, make } of diskKinds) {
  const claim = (name: string, run: (made: TestDisk) => Promise<void>) =>
    test(`log on ${kind}: ${name}`, async () => {
      const made = make();
      try {
        await run(made);
      } finally {
        made.remove();
      }
    });
  const segments = (disk: Disk) => disk.list().filter((name) => name.endsWith('.log'));

  claim('appended entries are recovered after a restart', async ({ disk, reopen }) => {
    const wal = await newLog(disk);
    await appended(wal, { entries: entriesOf(1, 3), hardState });
    await appended(wal, { entries: [entryOf(4, 3, 0)] });
    await closed(wal);
    const recovered = await openLog(reopen());
    assert.deepEqual(recovered.entries, [...entriesOf(1, 3), entryOf(4, 3, 0)]);
    assert.deepEqual(recovered.hardState, hardState);
    assert.equal(recovered.cut, undefined);
    assert.equal(recovered.wal.lastIndex, 4);
    await closed(recovered.wal);
  });

  claim('a new log is empty after a restart', async ({ disk, reopen }) => {
    await closed(await newLog(disk));
    const { entries, hardState: state, wal } = await openLog(reopen());
    assert.deepEqual(entries, []);
    assert.deepEqual(state, { term: 0, vote: '', commit: 0 });
    await closed(wal);
  });

  claim(
    'an entry with an old index replaces the old entry and all later entries',
    async ({ disk, reopen }) => {
      const wal = await newLog(disk);
      await appended(wal, { entries: entriesOf(1, 9) });
      await appended(wal, { entries: entriesOf(4, 6, 2) });
      await appended(wal, { entries: entriesOf(6, 7, 3) });
      const expected = [...entriesOf(1, 3), ...entriesOf(4, 5, 2), ...entriesOf(6, 7, 3)];
      assert.deepEqual(entriesOnDisk(disk), expected);
      await closed(wal);
      const recovered = await openLog(reopen());
      assert.deepEqual(recovered.entries, expected);
      await closed(recovered.wal);
    },
  );

  claim('a log may have many segments', async ({ disk, reopen }) => {
    const wal = await newLog(disk);
    for (let index = 1; index <= 300; index++) {
      await appended(wal, { entries: [entryOf(index, 1, 200)] });
    }
    assert.ok(segments(disk).length > 8);
    assert.deepEqual(entriesOnDisk(disk), entriesOf(1, 300, 1, 200));
    await closed(wal);
    const recovered = await openLog(reopen());
    assert.deepEqual(recovered.entries, entriesOf(1, 300, 1, 200));
    await closed(recovered.wal);
  });

  claim('release() deletes old segments and keeps the hard state', async ({ disk, reopen }) => {
    const wal = await newLog(disk);
    await appended(wal, { entries: [], hardState });
    for (let index = 1; index <= 200; index++) {
      await appended(wal, { entries: [entryOf(index, 1, 200)] });
    }
    const before = segments(disk).length;
    await new Promise<void>((resolve) => wal.release(150, resolve));
    assert.ok(segments(disk).length < before - 3);
    assert.deepEqual(entriesOnDisk(disk, 151), entriesOf(151, 200, 1, 200));
    await closed(wal);
    const recovered = await openLog(reopen(), { snapshot: { index: 160, term: 1 } });
    assert.deepEqual(recovered.entries, entriesOf(161, 200, 1, 200));
    assert.deepEqual(recovered.hardState, hardState);
    await closed(recovered.wal);
    await assert.rejects(openLog(reopen(), { snapshot: { index: 10, term: 1 } }), {
      name: 'CorruptionError',
      message: /the newest valid snapshot ends at entry 10, so the entries in between are missing/,
    });
  });

  claim('an installed snapshot replaces the log', async ({ disk, reopen }) => {
    const wal = await newLog(disk);
    await appended(wal, { entries: entriesOf(1, 9) });
    const snapshot = { index: 50, term: 4 };
    await appended(wal, { snapshot, entries: entriesOf(51, 53, 4) });
    assert.deepEqual(entriesOnDisk(disk), entriesOf(51, 53, 4));
    await closed(wal);
    const recovered = await openLog(reopen(), { snapshot });
    assert.deepEqual(recovered.entries, entriesOf(51, 53, 4));
    assert.equal(recovered.discarded, false);
    await closed(recovered.wal);
  });

  claim('a log is discarded if it ends before the snapshot or conflicts with it', async (made) => {
    const wal = await newLog(made.disk);
    await appended(wal, { entries: entriesOf(1, 9), hardState });
    await closed(wal);
    const snapshot = { index: 5, term: 2 };
    const recovered = await openLog(made.reopen(), { snapshot });
    assert.deepEqual(recovered.entries, []);
    assert.deepEqual(recovered.hardState, hardState);
    assert.equal(recovered.discarded, true);
    await appended(recovered.wal, { entries: entriesOf(6, 7, 2) });
    await closed(recovered.wal);
    const later = { index: 20, term: 2 };
    const again = await openLog(made.reopen(), { snapshot: later });
    assert.equal(again.discarded, true);
    await appended(again.wal, { entries: entriesOf(21, 21, 3) });
    await closed(again.wal);
    const last = await openLog(made.reopen(), { snapshot: later });
    assert.deepEqual(last.entries, entriesOf(21, 21, 3));
    await closed(last.wal);
  });

  claim('an entry may be larger than a segment', async ({ disk, reopen }) => {
    const wal = await newLog(disk);
    const large = entryOf(2, 1, 30_000);
    await appended(wal, { entries: [entryOf(1), large, entryOf(3)] });
    await appended(wal, { entries: [entryOf(4)] });
    await closed(wal);
    const recovered = await openLog(reopen());
    assert.deepEqual(recovered.entries, [entryOf(1), large, entryOf(3), entryOf(4)]);
    await closed(recovered.wal);
  });

  claim('a log from another directory, cluster or member is refused', async ({ disk, reopen }) => {
    await closed(await newLog(disk));
    const { createWal, openWal } = await import('../../src/storage/wal/open.ts');
    const options = { onFailure: () => {}, snapshot: { index: 0, term: 0 } };
    const other = { clusterId: '11', memberId: '23', directoryId: 'directory-of-a-test' };
    assert.throws(
      () => openWal(reopen(), other, options, () => {}),
      /does not match this data directory: it belongs to member 22, not 23/,
    );
    assert.throws(() => createWal(reopen(), other, options, () => {}), /already contains a log/);
  });

  claim('a missing log is refused', async ({ disk }) => {
    await assert.rejects(openLog(disk), {
      name: 'DataDirectoryError',
      message: /log files \(wal-\*\.log\) are missing/,
    });
  });

  claim('close() finishes pending appends', async ({ disk, reopen }) => {
    const wal = await newLog(disk);
    for (let index = 1; index <= 100; index++) {
      wal.append({ entries: [entryOf(index, 1, 500)] }, () => {});
    }
    await closed(wal);
    const recovered = await openLog(reopen());
    assert.equal(recovered.entries.length, 100);
    await closed(recovered.wal);
  });
}
