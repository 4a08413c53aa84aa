import assert from 'node:assert/strict';
import { test } from 'node:test';
import { knownNames } from '../system/etcd/compatibility/document.ts';
import { exceptions } from '../system/etcd/compatibility/table.ts';

test('the table of exceptions names only existing calls and options', () => {
  const known = knownNames();
  assert.ok(known.size > 100, `${known.size} names`);
  assert.deepEqual(
    Object.keys(exceptions).filter((name) => !known.has(name)),
    [],
  );
});
