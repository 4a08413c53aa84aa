import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Disk, DiskFile } from '../../src/io-interfaces.ts';
import { finished, result, type TestDisk } from './disks.ts';

const bytes = (...values: number[]) => Uint8Array.from(values);

export function diskSuite(kind: string, make: () => TestDisk): void {
  const claim = (name: string, run: (disk: Disk, made: TestDisk) => Promise<void> | void) =>
    test(`${kind}: ${name}`, async () => {
      const made = make();
      try {
        await run(made.disk, made);
      } finally {
        made.remove();
      }
    });

  claim('synced data survives a restart', async (disk, made) => {
    const file = disk.open('a', 'create');
    await finished((done) => file.write(0, bytes(1, 2, 3), done));
    await finished((done) => file.sync(done));
    assert.deepEqual(file.read(0, 3), bytes(1, 2, 3));
    file.close();
    await finished((done) => disk.syncDirectory(done));
    const again = made.reopen().open('a', 'read');
    assert.deepEqual(again.read(0, 10), bytes(1, 2, 3));
    again.close();
  });

  claim('a durable write needs no sync, and survives a rename of its file', async (disk, made) => {
    const file = disk.open('a', 'create');
    disk.rename('a', 'b');
    await finished((done) => file.writeDurable(0, bytes(7, 8), done));
    assert.deepEqual(file.read(0, 2), bytes(7, 8));
    file.close();
    await finished((done) => disk.syncDirectory(done));
    const again = made.reopen().open('b', 'read');
    assert.deepEqual(again.read(0, 10), bytes(7, 8));
    again.close();
  });

  claim(
    'durable writes that may block call back once, and keep their order',
    async (disk, made) => {
      const file = disk.open('a', 'create');
      let calls = 0;
      for (let at = 0; at < 100; at++) {
        const written = (done: (error?: Error) => void) => {
          const count = (error?: Error): void => {
            calls++;
            done(error);
          };
          file.writeDurable(at, bytes(at), count, true);
        };
        await finished(written);
      }
      assert.equal(calls, 100);
      file.close();
      await finished((done) => disk.syncDirectory(done));
      const again = made.reopen().open('a', 'read');
      assert.deepEqual([...again.read(0, 100)], [...Array(100).keys()]);
      again.close();
    },
  );

  claim('a write after the end of a file fills the gap with zeros', async (disk) => {
    const file = disk.open('a', 'create');
    await finished((done) => file.write(4, bytes(9), done));
    assert.equal(file.size(), 5);
    assert.deepEqual(file.read(0, 5), bytes(0, 0, 0, 0, 9));
    file.close();
  });

  claim('a read is short only at the end of the file, and returns a new buffer', async (disk) => {
    const file = disk.open('a', 'create');
    await finished((done) => file.write(0, bytes(1, 2, 3), done));
    assert.deepEqual(file.read(2, 5), bytes(3));
    assert.deepEqual(file.read(3, 5), bytes());
    assert.deepEqual(file.read(99, 5), bytes());
    const first = file.read(0, 3);
    first[0] = 77;
    assert.deepEqual(file.read(0, 3), bytes(1, 2, 3));
    file.close();
  });

  claim('writes to separate ranges may run at the same time', async (disk) => {
    const file = disk.open('a', 'create');
    await Promise.all(
      [0, 1, 2, 3].map((at) => finished((done) => file.write(at * 2, bytes(at, at), done))),
    );
    assert.deepEqual(file.read(0, 8), bytes(0, 0, 1, 1, 2, 2, 3, 3));
    file.close();
  });

  claim('write, sync and syncDirectory call done asynchronously', async (disk) => {
    const file = disk.open('a', 'create');
    for (const call of [
      (done: () => void) => file.write(0, bytes(1), done),
      (done: () => void) => file.sync(done),
      (done: () => void) => disk.syncDirectory(done),
    ]) {
      let returned = false;
      const early = finished((done) => {
        call(() => done(returned ? undefined : new Error('called too early')));
      });
      returned = true;
      await early;
    }
    file.close();
  });

  claim('a truncated file is extended with zeros', async (disk) => {
    const file = disk.open('a', 'create');
    await finished((done) => file.write(0, bytes(1, 2, 3, 4), done));
    file.truncate(2);
    assert.equal(file.size(), 2);
    await finished((done) => file.write(3, bytes(5), done));
    assert.deepEqual(file.read(0, 4), bytes(1, 2, 0, 5));
    file.close();
  });

  claim('open fails if the file is missing, create fails if the file exists', (disk) => {
    const hasCode = (code: string) => (error: unknown) =>
      error instanceof Error && 'code' in error && error.code === code;
    assert.throws(() => disk.open('a', 'read'), hasCode('ENOENT'));
    assert.throws(() => disk.open('a', 'write'), hasCode('ENOENT'));
    disk.open('a', 'create').close();
    assert.throws(() => disk.open('a', 'create'), hasCode('EEXIST'));
    assert.throws(() => disk.remove('b'), hasCode('ENOENT'));
    assert.throws(() => disk.rename('b', 'c'), hasCode('ENOENT'));
  });

  claim('list returns sorted names, and rename replaces an existing file', async (disk) => {
    for (const name of ['c', 'a', 'b']) {
      const file = disk.open(name, 'create');
      await finished((done) => file.write(0, Uint8Array.from([name.charCodeAt(0)]), done));
      file.close();
    }
    assert.deepEqual(disk.list(), ['a', 'b', 'c']);
    disk.rename('c', 'a');
    disk.remove('b');
    await finished((done) => disk.syncDirectory(done));
    assert.deepEqual(disk.list(), ['a']);
    const file = disk.open('a', 'read');
    assert.deepEqual(file.read(0, 1), Uint8Array.from(['c'.charCodeAt(0)]));
    file.close();
  });

  claim('create, publish and removeAll change the directory durably', async (disk, made) => {
    const file = await result<DiskFile>((done) => disk.create('a', done));
    await finished((done) => file.writeDurable(0, bytes(7), done));
    file.close();
    await finished((done) => disk.publish('a', 'b', done));
    disk.open('c', 'create').close();
    disk.open('d', 'create').close();
    await finished((done) => disk.removeAll(['d', 'c'], done));
    assert.deepEqual(made.reopen().list(), ['b']);
    const again = disk.open('b', 'read');
    assert.deepEqual(again.read(0, 10), bytes(7));
    again.close();
  });

  claim('create, publish and removeAll report errors', async (disk) => {
    disk.open('a', 'create').close();
    await assert.rejects(
      result((done) => disk.create('a', done)),
      { code: 'EEXIST' },
    );
    await assert.rejects(
      finished((done) => disk.publish('b', 'c', done)),
      { code: 'ENOENT' },
    );
    await assert.rejects(
      finished((done) => disk.removeAll(['a', 'b'], done)),
      { code: 'ENOENT' },
    );
    assert.deepEqual(disk.list(), []);
  });

  claim('a file that is open for reading refuses writes', async (disk) => {
    disk.open('a', 'create').close();
    const file = disk.open('a', 'read');
    await assert.rejects(async () => finished((done) => file.write(0, bytes(1), done)), {
      code: 'EBADF',
    });
    file.close();
  });

  claim('a large write is complete', async (disk) => {
    const file = disk.open('a', 'create');
    const large = Uint8Array.from({ length: 300_000 }, (_, at) => at % 251);
    await finished((done) => file.write(7, large, done));
    assert.deepEqual(file.read(7, large.length), large);
    file.close();
  });
}
