import assert from 'node:assert/strict';
import { test } from 'node:test';
import { problemsMax, Schema } from './schema.ts';

function problemsOf(rule, value, $defs = {}) {
  const schema = new Schema(Buffer.from(JSON.stringify({ $defs, properties: { v: rule } })), 'p/');
  return schema.problems('p/', new Map([['p/v', JSON.stringify(value)]]));
}

const many = Array(3 * problemsMax).fill({});
const $defs = { item: { required: ['a', 'b', 'c'] } };

for (const items of [$defs.item, { $ref: '#/$defs/item' }]) {
  test(`only the first problems are collected, with ${Object.keys(items)}`, () => {
    const problems = problemsOf({ items }, many, $defs);
    assert.equal(problems.length, problemsMax);
    assert.equal(problems[0].sentence, 'p/v/0/a is missing');
  });

  test(`many problems in one branch do not change the result, with ${Object.keys(items)}`, () => {
    const count = (...oneOf) => problemsOf({ oneOf }, many, $defs).length;
    assert.equal(count({ items }, { items }, { items: { anyOf: [items, { type: 'object' }] } }), 0);
    assert.equal(count({ items }, { items }), problemsMax);
    assert.equal(
      count({ items }, { minItems: 1, maxItems: 1, anyOf: [{ items }, { minItems: 1 }] }),
      problemsMax,
    );
  });
}

test('more maps may be empty than problems are collected', () => {
  const tenant = { required: ['flags'], properties: { flags: { additionalProperties: {} } } };
  const schema = new Schema(Buffer.from(JSON.stringify({ additionalProperties: tenant })), 'p/');
  const keys = new Map(many.map((_, at) => [`p/t${at}/plan`, 'free']));
  assert.deepEqual(schema.problems('p/', keys), []);
});

test('text in a schema is never taken for code', () => {
  const text = '\\" vErrors.push(';
  assert.deepEqual(problemsOf({ items: { const: text } }, [text]), []);
  const $id = 'urn:a:*/throw/**/1;/*';
  const schema = new Schema(Buffer.from(JSON.stringify({ $id, required: ['a'] })), 'p/');
  assert.equal(schema.problems('p/', new Map([['p/v', '1']])).length, 1);
});

test('multipleOf is exact for large and small numbers', () => {
  for (const [value, multipleOf, isValid] of [
    [1048577, 1048576, false],
    [2 ** 62, 1048576, true],
    [1234567890.13, 0.01, true],
    [1234567890.131, 0.01, false],
    [-19.99, 0.01, true],
    [1e-9, 1, false],
    [3e-20, 1e-20, true],
    [1e30, 0.1, true],
    [0, 0.3, true],
  ]) {
    assert.equal(problemsOf({ items: { multipleOf } }, [value]).length === 0, isValid, `${value}`);
  }
});

const map = { type: 'object', additionalProperties: { type: 'boolean' } };
const section = (properties, required = Object.keys(properties)) => ({ properties, required });
const missing = ['p/v is missing'];

for (const [what, rule, expected] of [
  ['a map', map, []],
  ['a map without a type', { patternProperties: { '^a': {} } }, []],
  ['a nullable map', { anyOf: [{ type: 'null' }, { $ref: '#/$defs/map' }] }, []],
  ['a section of maps', section({ a: map, b: section({ c: map }) }), []],
  [
    'a map that needs entries',
    { ...map, minProperties: 1 },
    ['p/v must NOT have fewer than 1 properties'],
  ],
  ['a value of any type', {}, missing],
  ['a string', { type: 'string' }, missing],
  ['an object of any content', { type: 'object' }, missing],
  ['a section with a required value', section({ a: map, b: { type: 'number' } }), missing],
  ['a section with a default', { ...map, ...section({ size: { default: 5 } }, []) }, missing],
  ['a section with an undeclared field', { ...map, required: ['host'] }, missing],
  ['a section that requires itself', { $ref: '#/$defs/loop' }, missing],
]) {
  test(`if ${what} is required and has no keys, there are ${expected.length} problems`, () => {
    const $defs = { map, loop: section({ next: { $ref: '#/$defs/loop' } }) };
    const schema = new Schema(
      Buffer.from(JSON.stringify({ $defs, ...section({ v: rule }) })),
      'p/',
    );
    const problems = schema.problems('p/', new Map([['p/other', '1']]));
    assert.deepEqual(
      problems.map(({ sentence }) => sentence),
      expected,
    );
  });
}

test('a value that holds an object must include its required maps', () => {
  const [problem] = problemsOf(section({ blocked: map }), { other: 1 });
  assert.equal(problem.sentence, 'p/v/blocked is missing');
});

function sentencesOf(rule, keys) {
  const schema = new Schema(Buffer.from(JSON.stringify(rule)), 'p/');
  const problems = schema.problems('p/', new Map(keys.map((name) => [`p/${name}`, 'true'])));
  return problems.map(({ sentence }) => sentence);
}

test('a misspelled map is reported with both names, until the schema declares the other one', () => {
  const rule = (others) => section({ web: section({ allowed: map, blocked: map, ...others }) });
  assert.deepEqual(sentencesOf(rule(), ['web/blokced/a']), [
    'p/web/blocked is missing',
    'p/web/blokced/ looks like a misspelling of blocked (rename it, or add it to the schema if it is intended)',
  ]);
  assert.deepEqual(sentencesOf(rule({ blokced: {} }), ['web/blokced/a']), []);
});

test('a schema that rejects unknown fields reports a misspelled map once', () => {
  for (const keyword of ['additionalProperties', 'unevaluatedProperties'])
    assert.deepEqual(
      sentencesOf({ ...section({ blocked: map }), [keyword]: false }, ['blokced/a']),
      ['p/blokced is not allowed (did you mean blocked?)'],
    );
});

test('a misspelled map causes no problem if an alternative without it is valid', () => {
  const rule = { anyOf: [section({ blocked: map }), section({ allowed: map })] };
  assert.deepEqual(sentencesOf(rule, ['blokced/a']), []);
});

test('a schema applies even to a folder with a reserved name', () => {
  const schema = new Schema(Buffer.from('{"additionalProperties":false}'), '.lockstep-x/');
  const problems = schema.problems('.lockstep-x/', new Map([['.lockstep-x/k', '1']]));
  assert.deepEqual(
    problems.map(({ subject }) => subject),
    ['.lockstep-x/k'],
  );
});
