import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeyValue } from '@lockstep/client';
import { KeyIndex } from './key-index.ts';
import { Search } from './table-rows.ts';

test('a key that is shown with escapes is found both as typed and as shown', () => {
  const index = new KeyIndex({ keys: 10, characters: 100 });
  const key = 'app/ID\u0441ервиса';
  index.put(new KeyValue({ key, value: '', version: 1, createRevision: 1, modRevision: 1 }));
  const [{ name }] = index.entries;
  assert.notEqual(name, key);
  const counts = [key, name, 'IDc'].map((text) => new Search(text).find(index, '', false).count);
  assert.deepEqual(counts, [1, 1, 0]);
});

test('a dotted name finds its key', () => {
  const index = new KeyIndex({ keys: 10, characters: 100 });
  for (const key of ['app/http/timeout_ms', 'app.http.timeout_ms', 'app-http-timeout_ms', 'a/env'])
    index.put(new KeyValue({ key, value: '', version: 1, createRevision: 1, modRevision: 1 }));
  const counts = ['app.http.timeout_ms', '.env'].map(
    (text) => new Search(text).find(index, '', false).count,
  );
  assert.deepEqual(counts, [2, 0]);
});
