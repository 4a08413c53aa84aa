import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Disk } from '../../src/io-interfaces.ts';
import {
  checkDataDirectory,
  clearUnfinished,
  identityFile,
  readDataDirectory,
  writeDataDirectory,
} from '../../src/storage/data-directory.ts';
import { SimDisk } from '../../testing/sim-disk.ts';
import { diskKinds, finished } from '../support/disks.ts';
import { Scheduler } from '../support/scheduler.ts';

const identity = { clusterId: '11', memberId: '22', directoryId: 'abc', name: 'a', token: 't' };

async function put(disk: Disk, name: string, text: string): Promise<void> {
  if (disk.list().includes(name)) disk.remove(name);
  const file = disk.open(name, 'create');
  await finished((done) => file.write(0, new TextEncoder().encode(text), done));
  file.close();
}

for (const { kind, make } of diskKinds) {
  const claim = (name: string, run: (disk: Disk) => Promise<void>) =>
    test(`data directory on ${kind}: ${name}`, async () => {
      const made = make();
      try {
        await run(made.disk);
      } finally {
        made.remove();
      }
    });

  claim('an identity can be written to an empty directory', async (disk) => {
    assert.equal(readDataDirectory(disk), undefined);
    await finished((done) => writeDataDirectory(disk, { identity, complete: false }, done));
    assert.deepEqual(readDataDirectory(disk), { identity, complete: false });
    await finished((done) => writeDataDirectory(disk, { identity, complete: true }, done));
    assert.deepEqual(readDataDirectory(disk), { identity, complete: true });
    assert.deepEqual(disk.list(), [identityFile]);
  });

  claim('the files of an incomplete setup are removed', async (disk) => {
    await finished((done) => writeDataDirectory(disk, { identity, complete: false }, done));
    await put(disk, 'wal-0000000000000001.log', 'x');
    await put(disk, 'wal-0000000000000002.log.tmp', 'x');
    await put(disk, 'notes.txt', 'x');
    clearUnfinished(disk);
    assert.deepEqual(disk.list(), [identityFile, 'notes.txt']);
  });

  claim('a write-ahead log without an identity is refused', async (disk) => {
    await put(disk, 'wal-0000000000000001.log', 'x');
    assert.throws(
      () => readDataDirectory(disk),
      /contains member data .* but identity\.json is missing/,
    );
  });

  claim('an identity file with a newer format is refused', async (disk) => {
    await put(disk, identityFile, '{"format":7,"who":"knows"}');
    assert.throws(
      () => readDataDirectory(disk),
      /written by a newer version of Lockstep \(format 7; this build supports up to 1\)\. Start the member with that version/,
    );
  });

  claim('a damaged identity file is refused', async (disk) => {
    await finished((done) => writeDataDirectory(disk, { identity, complete: true }, done));
    const file = disk.open(identityFile, 'read');
    const text = new TextDecoder().decode(file.read(0, file.size()));
    file.close();
    const edits = ['', '{}', 'null', text.slice(0, -10), text.replace('"22"', '"23"')];
    for (const edited of [...edits, text.replace('"format": 1', '"format": 0')]) {
      await put(disk, identityFile, edited);
      assert.throws(() => readDataDirectory(disk), /identity\.json is corrupt or has been edited/);
    }
  });
}

test('a directory with another member name or token is refused with a hint; an unknown token is accepted', () => {
  const disk = new SimDisk({ seed: 1, schedule: () => {}, location: '/data/a' });
  checkDataDirectory(disk, identity, { name: 'a', token: 't' });
  checkDataDirectory(disk, identity, { name: 'a' });
  checkDataDirectory(disk, { name: 'a' }, { name: 'a', token: 'u' });
  assert.throws(
    () => checkDataDirectory(disk, identity, { name: 'b' }),
    /\/data\/a belongs to member a, but this member was started as b\. Use --name a, or/,
  );
  assert.throws(
    () => checkDataDirectory(disk, identity, { name: 'a', token: 'u' }),
    /the token t, but this member was started with u\. Use --initial-cluster-token t, or/,
  );
});

test('a crash while the identity is written leaves either the old or the new identity', () => {
  const seen = new Set<unknown>();
  for (let seed = 0; seed < 200; seed++) {
    const scheduler = new Scheduler();
    const disk = new SimDisk({ seed, schedule: scheduler.schedule });
    writeDataDirectory(disk, { identity, complete: false }, () => {});
    scheduler.settle();
    let done = false;
    writeDataDirectory(disk, { identity, complete: true }, () => {
      done = true;
    });
    for (let step = 0; step < seed % 5; step++) scheduler.step();
    disk.crash();
    const complete = readDataDirectory(disk)?.complete;
    assert.ok(complete === true || (complete === false && !done));
    seen.add(complete);
  }
  assert.deepEqual(seen, new Set([true, false]));
});
