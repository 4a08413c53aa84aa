import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type NamedValue, namedValue } from '@lockstep/editing';
import { filePerKey } from './file-names.ts';

let revision = 1;

function value(key: string | Buffer): NamedValue {
  const keyBytes = Buffer.from(key);
  return namedValue({ keyBytes, valueBytes: Buffer.from('x'), createRevision: ++revision }, 'p/');
}

function layout(...keys: (string | Buffer)[]): { files: string[]; problems: readonly string[] } {
  const { files, problems } = filePerKey(keys.map(value));
  return { files: [...files.keys()], problems };
}

test('filePerKey uses the key without the prefix as the path', () => {
  assert.deepEqual(layout('p/a', 'p/b/c d', 'p/...', 'p/é'), {
    files: ['a', 'b/c d', '...', 'é'],
    problems: [],
  });
});

test('filePerKey refuses keys that are no path in the directory, and writes the others', () => {
  const long = `p/${'x'.repeat(256)}`;
  for (const [key, why] of [
    ['p/', /is equal to the prefix/],
    ['p//etc', /starts with "\/"/],
    ['p/a//b', /empty segment/],
    ['p/a/', /empty segment/],
    ['p/..', /cannot contain "\.\."/],
    ['p/a/../../b', /cannot contain "\.\."/],
    ['p/./b', /cannot contain "\."/],
    ['p/a\0b', /null byte/],
    ['p/.lockstep-files.json', /reserved/],
    [long, /longer than 255 bytes/],
    [Buffer.from([0x70, 0x2f, 0xff]), /not valid UTF-8/],
  ] as const) {
    const { files, problems } = layout(key, 'p/fine');
    assert.deepEqual(files, ['fine']);
    assert.equal(problems.length, 1);
    assert.match(problems[0] ?? '', why);
  }
});

test('if a name is both a file and a directory, the key that was created first is written', () => {
  const late = layout('p/db/host', 'p/db', 'p/db/port');
  assert.deepEqual(late.files, ['db/host', 'db/port']);
  assert.deepEqual(late.problems, ['cannot write p/db: other keys use this name as a directory']);
  const early = layout('p/a/b', 'p/a/b/c/d');
  assert.deepEqual(early.files, ['a/b']);
  assert.deepEqual(early.problems, [
    'cannot write p/a/b/c/d: "a/b" is already the file for another key',
  ]);
});
