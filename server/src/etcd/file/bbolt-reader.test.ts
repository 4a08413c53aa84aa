import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { BackupError } from '../../storage/errors.ts';
import { Database, type ReadableFile } from './bbolt-reader.ts';
import { type Buckets, DatabaseWriter } from './bbolt-writer.ts';
import { BytesRow, bigEndian } from './bucket-rows.ts';

function fileOf(content: Buffer): ReadableFile {
  const read = (offset: number, length: number) => content.subarray(offset, offset + length);
  return { name: 'a.db', bytes: content.length, read };
}

function written(buckets: Buckets): Buffer {
  const writer = new DatabaseWriter(buckets);
  const file = Buffer.concat([...writer.parts()].filter((part) => part !== undefined));
  assert.equal(file.length, writer.bytes);
  return file;
}

/** Returns `count` rows whose sizes vary with `seed`, some of them longer than a page. */
function rowsOf(count: number, seed: number): BytesRow[] {
  return Array.from({ length: count }, (_, at) => {
    const length = (at * seed) % 97 === 0 ? 9_000 : (at * seed) % 300;
    return new BytesRow(
      Buffer.concat([bigEndian(at), Buffer.alloc(at % 9, 'k')]),
      'v'.repeat(length),
    );
  });
}

test('a written database is read again, from empty buckets to three levels of pages', async () => {
  const sizes = fc.array(fc.oneof(fc.nat(3), fc.nat(300), fc.nat(30_000)), {
    minLength: 1,
    maxLength: 4,
  });
  await fc.assert(
    fc.property(sizes, fc.integer({ min: 1, max: 1_000 }), (counts, seed) => {
      const lists = counts.map((count, at) => [`bucket ${at}`, rowsOf(count, seed)] as const);
      const database = new Database(
        fileOf(written(new Map(lists.map(([name, rows]) => [name, () => rows])))),
      );
      for (const [name, rows] of lists) {
        let at = 0;
        for (const { key, value } of database.entries(name)) {
          const row = rows[at++];
          assert.ok(row !== undefined && key.equals(row.key) && value.length === row.valueBytes);
        }
        assert.equal(at, rows.length);
      }
    }),
    { seed: 1, numRuns: 12 },
  );
});

test('a damaged database is refused with a BackupError, or read without an endless loop', async () => {
  const whole = written(new Map([['key', () => rowsOf(8_000, 7)]]));
  const damage = fc.tuple(fc.nat(whole.length - 1), fc.integer({ min: 1, max: 255 }));
  await fc.assert(
    fc.property(fc.array(damage, { minLength: 1, maxLength: 50 }), fc.boolean(), (bytes, cut) => {
      const content = Buffer.from(whole);
      // Only the headers of pages.
      for (const [at, change] of bytes) {
        const place = at - (at % 4_096) + (at % 48);
        content[place] = (content[place] ?? 0) ^ change;
      }
      try {
        const file = fileOf(cut ? content.subarray(0, bytes[0]?.[0]) : content);
        for (const _ of new Database(file).entries('key'));
      } catch (error) {
        assert.ok(error instanceof BackupError, String(error));
      }
    }),
    { seed: 2, numRuns: 60 },
  );
});
