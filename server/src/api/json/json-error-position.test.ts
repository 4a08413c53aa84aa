import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { jsonErrorPosition } from './json-error-position.ts';

const json = fc.jsonValue().map((value) => JSON.stringify(value, null, 1));

test('no error is found within valid JSON', async () => {
  await fc.assert(
    fc.property(json, (text) => {
      assert.equal(jsonErrorPosition(text), text.length);
      assert.equal(jsonErrorPosition(`[${text} ${text}]`), text.length + 2);
      assert.equal(jsonErrorPosition(`{"a":${text},}`), text.length + 6);
    }),
  );
});

test('an error is found after megabytes of whitespace, escapes or digits', () => {
  for (const value of [`${' '.repeat(4e6)}1`, `"${'\\n'.repeat(2e6)}"`, '1'.repeat(4e6)]) {
    assert.equal(jsonErrorPosition(`[${value},]`), value.length + 2);
  }
});
