import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { z } from 'zod';
import { type Codec, json, schema } from './codec.ts';

const bytes = (text: string) => new TextEncoder().encode(text);

/** Returns the JSON that the codec writes after a change of the value in `text`. */
function rewritten<Value>(codec: Codec<Value>, text: string, change: (value: Value) => Value) {
  return codec.encode(change(codec.decode(bytes(text))));
}

interface Account {
  readonly steamId: number;
  readonly friends: readonly number[];
  readonly x?: number | undefined;
}

const account = '{"steamId":76561197980428154,"friends":[76561197980428999,1],"x":1}';

test('JSON numbers that JavaScript rounds are written back exactly unless the program changes them', () => {
  const strict = z.strictObject({
    steamId: z.number(),
    friends: z.array(z.number()),
    x: z.number().optional(),
  });
  for (const codec of [json<Account>(), schema<Account>(strict)]) {
    const changed = (change: (value: Account) => Account) => rewritten(codec, account, change);
    assert.equal(
      changed((value) => value),
      account,
    );
    assert.equal(
      changed((value) => ({ ...value, x: 2 })),
      account.replace('"x":1', '"x":2'),
    );
    assert.equal(
      changed((value) => ({ ...value, friends: [5, ...value.friends] })),
      account.replace('[', '[5,'),
    );
    assert.equal(
      changed((value) => ({ ...value, steamId: 7 })),
      account.replace('76561197980428154', '7'),
    );
    assert.equal(codec.decode(bytes(account)).steamId, Number('76561197980428154'));
  }
  const frozen = schema(
    z.object({ list: z.array(z.number()).readonly(), x: z.number() }).readonly(),
  );
  assert.equal(
    rewritten(frozen, '{"list":[76561197980428154],"x":1}', (value) => ({ ...value, x: 2 })),
    '{"list":[76561197980428154],"x":2}',
  );
  const ids = schema(z.record(z.string(), z.number()));
  assert.equal(
    rewritten(ids, '{"a":76561197980428154}', (value) => ({ ...value, b: 1 })),
    '{"a":76561197980428154,"b":1}',
  );
});

test('numbers that are rounded to the same one are kept by key, and otherwise refused', () => {
  const text = '[{"id":76561197980428154},{"id":76561197980428155}]';
  const codec = json<{ id: number }[]>();
  assert.equal(
    rewritten(codec, text, (value) => value.toReversed()),
    '[{"id":76561197980428155},{"id":76561197980428154}]',
  );
  const lists = json<{ ids: number[] }>();
  assert.throws(
    () =>
      rewritten(lists, '{"ids":[76561197980428154,76561197980428155]}', ({ ids, ...rest }) => ({
        ...rest,
        ids: ids.slice(1),
      })),
    /"0" is ambiguous: JavaScript rounded several different numbers to the same value; store them as str/,
  );
});

test('numbers that are equal to a rounded one are written as they were', () => {
  const codec = json<{ list: number[] }>();
  for (const text of [
    '{"share":1.00000000000000000000,"count":1,"list":[1]}',
    '{"a":1.00000000000000000000,"b":1.0000000000000001,"count":1,"list":[1]}',
    '{"tiny":1e-400,"count":0,"list":[0]}',
    '{"id":76561197980428154,"other":76561197980428160,"inner":{"other":76561197980428160},"list":[]}',
  ]) {
    const copy = (value: { list: number[] }) => ({ ...value, list: [...value.list] });
    assert.equal(rewritten(codec, text, copy), text);
  }
});

test('random: JSON with whole numbers of any length is written back exactly', async () => {
  const { value } = fc.letrec<{ value: string }>((tie) => ({
    value: fc.oneof(
      { maxDepth: 4 },
      fc.bigInt({ min: -(10n ** 25n), max: 10n ** 25n }).map(String),
      fc.string().map((text) => JSON.stringify(text)),
      fc.constant('"76561197980428154"'),
      fc.array(tie('value'), { maxLength: 4 }).map((items) => `[${items}]`),
      fc
        .subarray(['a', '"', '__proto__', 'constructor'])
        .chain((keys) => fc.tuple(...keys.map((key) => fc.tuple(fc.constant(key), tie('value')))))
        .map((entries) => `{${entries.map(([key, item]) => `${JSON.stringify(key)}:${item}`)}}`),
    ),
  }));
  await fc.assert(
    fc.property(value, (inner) => {
      const text = `{"inner":${inner}}`;
      assert.equal(
        rewritten(json(), text, (value) => value),
        text,
      );
    }),
  );
});

test('a byte order mark before JSON is skipped', () => {
  assert.deepEqual(json().decode(bytes('\uFEFF{"a":1}')), { a: 1 });
});
