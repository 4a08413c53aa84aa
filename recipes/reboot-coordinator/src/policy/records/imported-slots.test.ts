import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PolicyError } from '../policy-error.ts';
import { readSlotsElsewhere } from './imported-slots.ts';

const root = 'coreos.com/updateengine/rebootlock';
const one = (max: number, holders: readonly string[] | null) =>
  JSON.stringify({ semaphore: max - (holders?.length ?? 0), max, holders });
const base64 = (text: string): string => Buffer.from(text).toString('base64');

test('a file with a single semaphore is read as the given group', () => {
  const group = { source: 'web', group: 'web', max: 2, holders: ['a', 'b'] };
  assert.deepEqual(readSlotsElsewhere('locksmith', one(2, ['a', 'b']), { group: 'web' }), [group]);
  const airlock = JSON.stringify({ total_slots: 2, holders: ['a', 'b'] });
  assert.deepEqual(readSlotsElsewhere('airlock', airlock, { group: 'web' }), [group]);
});

test('a semaphore without holders has an empty list, and a limit of 0 or less is kept', () => {
  for (const max of [0, -2]) {
    const [group] = readSlotsElsewhere('locksmith', one(max, null), { group: 'web' });
    assert.deepEqual(group, { source: 'web', group: 'web', max, holders: [] });
  }
});

test('every form of an etcd dump is read to the same groups', () => {
  const pairs: readonly (readonly [key: string, value: string])[] = [
    [`${root}/semaphore`, one(1, ['a'])],
    [`${root}/groups/db%2Fold/semaphore`, one(3, ['b', 'c'])],
    [`${root}/groups/web/semaphore`, one(2, null)],
    ['coreos.com/network/config', 'else'],
  ];
  const nodes = pairs.map(([key, value]) => ({ key: `/${key}`, value }));
  const tree = {
    action: 'get',
    node: {
      key: '/coreos.com',
      dir: true,
      nodes: [
        { key: '/coreos.com/updateengine', dir: true, nodes: nodes.slice(0, 3) },
        { key: '/coreos.com/empty', dir: true },
        ...nodes.slice(3),
      ],
    },
  };
  const kvs = pairs.map(([key, value]) => ({ key: base64(key), value: base64(value) }));
  const parsed = Object.fromEntries(
    pairs.slice(0, 3).map(([key, text]) => [key, JSON.parse(text)]),
  );
  const forms = [Object.fromEntries(pairs), nodes, tree, { header: {}, kvs, count: 4 }, parsed];
  const names = new Map([
    ['', 'default'],
    ['db/old', 'db'],
  ]);
  for (const form of forms) {
    assert.deepEqual(readSlotsElsewhere('locksmith', JSON.stringify(form), { names }), [
      { source: '', group: 'default', max: 1, holders: ['a'] },
      { source: 'db/old', group: 'db', max: 3, holders: ['b', 'c'] },
      { source: 'web', group: 'web', max: 2, holders: [] },
    ]);
  }
  const airlock = {
    'com.coreos.airlock/groups/web/v1/semaphore': '{"total_slots":4,"holders":[]}',
  };
  assert.deepEqual(readSlotsElsewhere('airlock', JSON.stringify(airlock)), [
    { source: 'web', group: 'web', max: 4, holders: [] },
  ]);
});

test('readSlotsElsewhere throws with the invalid key when a file is invalid', () => {
  const key = (group: string): string => `${root}/groups/${group}/semaphore`;
  const dump = (pairs: Readonly<Record<string, unknown>>): string => JSON.stringify(pairs);
  const rows: readonly (readonly [text: string, says: RegExp])[] = [
    ['', /^the file is not valid JSON: /],
    ['7', /^the file is neither a semaphore nor an etcd dump/],
    [one(1, []), /^the file contains a single semaphore; specify its group with --group NAME$/],
    ['{}', /^the file contains no locksmith semaphore keys \(.*\), only an empty list of keys$/],
    ['{"a":"1"}', /only 1 other key$/],
    ['{"header":{}}', /only an empty list of keys$/],
    [dump({ [key('web')]: 'x' }), /^coreos\.com\/.*\/web\/semaphore is not valid JSON: /],
    [dump({ [key('web')]: '[]' }), /web\/semaphore is not a JSON object$/],
    [dump({ [key('web')]: '{"semaphore":1}' }), /: "max" must be a whole number, not nothing$/],
    [dump({ [key('web')]: '{"max":1.5}' }), /not 1\.5$/],
    [dump({ [key('web')]: '{"max":1,"holders":"a"}' }), /holders must be a list, not "a"$/],
    [dump({ [key('web')]: '{"max":1,"holders":[""]}' }), /each holder must be an ID .*, not ""$/],
    [dump({ [key('web')]: '{"max":1,"holders":[7]}' }), /each holder must be an ID .*, not 7$/],
    [dump({ [key('web')]: one(2, ['a', 'a']) }), /lists holder "a" twice$/],
    [
      dump({ [key('a')]: one(1, ['x']), [key('b')]: one(1, ['x']) }),
      /^"x" holds slots in both a and b/,
    ],
    [
      dump({ [`${root}/semaphore`]: one(1, []) }),
      /^the unnamed group needs a name .*; rename it with --group-map =NAME$/,
    ],
    [
      dump({ [key('a+b')]: one(1, []) }),
      /^group "a b" needs a name .*; rename it with --group-map a b=NAME$/,
    ],
    [
      '{"kvs":[{"key":"_"}]}',
      /^the dump has a key or value that is not base64-encoded UTF-8: "_"$/,
    ],
    ['{"kvs":[{}]}', /^the dump has an entry without a base64-encoded key and value: \{\}$/],
    ['[{"value":"x"}]', /^the dump has a node without a key/],
    ['[7]', /^the dump has an invalid node: 7$/],
  ];
  for (const [text, says] of rows) {
    assert.throws(
      () => readSlotsElsewhere('locksmith', text),
      (error) => error instanceof PolicyError && says.test(error.message),
      `${text} ${says}`,
    );
  }
  const two = dump({ [key('a')]: one(1, []), [key('b')]: one(1, []) });
  assert.throws(() => readSlotsElsewhere('locksmith', two, { names: new Map([['a', 'b']]) }), {
    message: 'both "a" and "b" map to group b; rename one with --group-map',
  });
  assert.throws(() => readSlotsElsewhere('locksmith', two, { group: 'web' }), {
    message: /^--group only applies to a file with a single semaphore/,
  });
});
