import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jsonBounds, jsonRefusal } from './json-bounds.ts';

const { levelsMax, valuesMax, namesMax } = jsonBounds;
const nested = (levels: number) => '['.repeat(levels) + ']'.repeat(levels);

test('a text within the bounds is accepted, and one beyond them refused', () => {
  assert.equal(jsonRefusal(nested(levelsMax)), undefined);
  assert.match(jsonRefusal(nested(levelsMax + 1)) ?? '', /nested more than 1000 levels deep/);
  assert.equal(jsonRefusal(`[${'1,'.repeat(valuesMax - 1)}1]`), undefined);
  assert.match(jsonRefusal(`[${'1,'.repeat(valuesMax)}1]`) ?? '', /more than 250000 values/);
});

test('brackets and commas in strings do not count', () => {
  const text = JSON.stringify({ value: `\\"[{,${'[,'.repeat(valuesMax)}\\`, other: '"' });
  assert.equal(jsonRefusal(text), undefined);
  assert.equal(jsonRefusal(`"\\"${'['.repeat(1_100)}`), undefined);
  assert.match(jsonRefusal(`["\\\\",${nested(1_100)}]`) ?? '', /nested/);
});

test('many fields with few names are accepted, and many names refused', () => {
  const fields = (count: number, names: number) =>
    Array.from({ length: count }, (_, at) => `{"n${at % names}":1}`).join();
  assert.equal(jsonRefusal(`[${fields(10 * namesMax, namesMax)}]`), undefined);
  const refusal = jsonRefusal(`[${fields(3 * namesMax, 3 * namesMax)}]`);
  assert.match(refusal ?? '', /more than 1000 distinct field names/);
});

test('the check ends at a colon where the parser would fail', () => {
  const tooDeep = nested(jsonBounds.levelsMax + 1);
  assert.match(jsonRefusal(`{"a":{"b":1,"c":${tooDeep}}}`) ?? '', /nested/);
  assert.equal(jsonRefusal(`[1,2,"a"::${tooDeep}`), undefined);
  assert.equal(jsonRefusal(`{"a":"b":${tooDeep}`), undefined);
});
