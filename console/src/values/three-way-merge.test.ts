import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { mergeJson } from './three-way-merge.ts';

/** Each row has the base, my text, their text, the result, and the fields in conflict. */
const rows = {
  'different fields, also in nested objects': [
    '{"a":1,"db":{"host":"x","port":1}}',
    '{"a":1,"db":{"host":"y","port":1}}',
    '{"db":{"host":"x","port":2}}',
    '{"db":{"host":"y","port":2}}',
  ],
  'new fields keep their places': [
    '{"a":1,"z":1}',
    '{"a":1,"z":1,"mine":1}',
    '{"a":1,"b":1,"z":1,"theirs":1}',
    '{"a":1,"b":1,"z":1,"mine":1,"theirs":1}',
  ],
  'the same change on both sides': [
    '{"l":[1]}',
    '{"l":[1,2],"a":1}',
    '{"l":[1,2]}',
    '{"l":[1,2],"a":1}',
  ],
  'fields that the other side has sorted': [
    '{"timeout":30,"pool":10,"l":[{"b":1,"a":1}],"old":1}',
    '{"timeout":60,"pool":10,"l":[{"b":2,"a":1}]}',
    '{"l":[{"a":1,"b":1}],"old":1,"pool":20,"timeout":30}',
    '{"l":[{"b":2,"a":1}],"pool":20,"timeout":60}',
  ],
  'long numbers, and names that look like numbers': [
    '{"9":9007199254740993,"1":1.50,"a":1}',
    '{"9":9007199254740993,"1":1.50,"a":2}',
    '{"9":9007199254740992,"1":1.50,"a":1}',
    '{"9":9007199254740992,"1":1.50,"a":2}',
  ],
  'the formatting of both sides': [
    '{\n\t"a": 1,\n\n\t"l": [1, "\\u00e9,}"],\n\t"o": {}\n}\n',
    '{\n\t"a": 2,\n\n\t"l": [1, "\\u00e9,}"],\n\t"o": {}\n}\n',
    '{\n\t"a": 1,\n\n\t"l": [1, "\\u00e9,}"],\n\t"o": { "x": 1 },\n\t"b": [ 1 ]\n}\n',
    '{\n\t"a": 2,\n\n\t"l": [1, "\\u00e9,}"],\n\t"o": { "x": 1 },\n\t"b": [ 1 ]\n}\n',
  ],
  'a list that both have changed is a conflict': [
    '{"up":[{"on":true,"host":1},{"on":true,"host":3}]}',
    '{"up":[{"on":true,"host":1},{"on":false,"host":3}]}',
    '{"up":[{"on":true,"host":1},{"on":true,"host":2},{"on":true,"host":3}],"b":1}',
    '{"up":[{"on":true,"host":1},{"on":false,"host":3}],"b":1}',
    'up',
  ],
  'an edit inside a removed object is a conflict': [
    '{"x":{"db":{"port":1}},"y":{"a":1}}',
    '{"x":{"db":{"port":2}}}',
    '{"x":{},"y":{"a":2}}',
    '{"x":{"db":{"port":2}}}',
    'x,db',
    'y',
  ],
};

for (const [title, [base, mine, theirs, ...expected]] of Object.entries(rows)) {
  test(`merging: ${title}`, () => {
    const { text, conflicts } = mergeJson(base, mine, theirs);
    assert.deepEqual([text, ...conflicts.map(({ path }) => String(path))], expected);
  });
}

test('nothing but JSON objects is merged', () => {
  for (const texts of [
    ['[1,2]', '[0,1,2]', '[1,2,3]'],
    ['a: 1\nb: 2', 'a: 5\nb: 2', 'a: 1\nb: 5'],
    ['{"a":1}', '{"a":', '{"a":1,"b":1}'],
    ['{"a":1}', '{"a":2}', '{"a":1,"b":1,"b":2}'],
  ])
    assert.equal(mergeJson(...texts), undefined);
});

const isObject = (value) => typeof value === 'object' && !Array.isArray(value);
const valueAt = (value, path) =>
  path.reduce((at, name) => (isObject(at) ? at[name] : undefined), value);

/** Returns the paths of the fields that differ, where an object's fields count separately. */
function changes(a, b, path = []) {
  if (!isObject(a) || !isObject(b)) return isDeepStrictEqual(a, b) ? [] : [path];
  const names = new Set([...Object.keys(a), ...Object.keys(b)]);
  return [...names].flatMap((name) => changes(a[name], b[name], [...path, name]));
}

test('a merge contains both changes and no others, or reports a conflict', async () => {
  const name = fc.constantFrom('a', 'b', 'c');
  const leaf = fc.oneof(fc.nat(1), fc.array(fc.nat(1), { maxLength: 2 }));
  const objectOf = (value) => fc.dictionary(name, value, { noNullPrototype: true });
  const edit = fc.tuple(
    fc.array(name, { minLength: 1, maxLength: 2 }),
    fc.oneof(leaf, objectOf(leaf), fc.constant(undefined)),
  );
  const edits = fc.array(edit, { minLength: 1, maxLength: 3 });
  const edited = (base, all) => {
    const copy = structuredClone(base);
    for (const [path, value] of all) {
      const parent = valueAt(copy, path.slice(0, -1));
      if (isObject(parent)) parent[path.at(-1)] = structuredClone(value);
    }
    return JSON.parse(JSON.stringify(copy));
  };
  const startsWith = (path, start) => start.every((one, at) => path[at] === one);
  const seen = { merged: 0, conflicting: 0 };
  const bases = objectOf(fc.oneof(leaf, objectOf(leaf)));
  const property = fc.property(bases, edits, edits, (base, ofMine, ofTheirs) => {
    const [mine, theirs] = [edited(base, ofMine), edited(base, ofTheirs)];
    const { text, conflicts } = mergeJson(
      ...[base, mine, theirs].map((one) => JSON.stringify(one)),
    );
    const [result, own, other] = [JSON.parse(text), changes(base, mine), changes(base, theirs)];
    for (const path of own) assert.deepEqual(valueAt(result, path), valueAt(mine, path));
    for (const path of other) {
      if (!conflicts.some((one) => startsWith(path, one.path)))
        assert.deepEqual(valueAt(result, path), valueAt(theirs, path));
    }
    for (const path of changes(base, result))
      assert.ok([...own, ...other].some((one) => startsWith(path, one)));
    for (const { path } of conflicts) {
      const [was, a, b] = [base, mine, theirs].map((one) => JSON.stringify(valueAt(one, path)));
      assert.equal(new Set([was, a, b]).size, 3, 'a needless conflict');
    }
    if (conflicts.length > 0) seen.conflicting++;
    else if (own.length > 0 && other.length > 0) seen.merged++;
  });
  await fc.assert(property, { seed: 1, numRuns: 2_000 });
  assert.ok(seen.merged > 200 && seen.conflicting > 200, JSON.stringify(seen));
});
