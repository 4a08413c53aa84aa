import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseCompare, parseStep } from './txn-parser.ts';

/** Returns the operation as it is sent: without undefined fields. */
function wireOf(line: string): unknown {
  return JSON.parse(JSON.stringify(parseStep(line).operation.wire));
}

test('parseCompare accepts the same conditions as etcdctl', () => {
  const of = (key: string, target: string, operator: string, operand: unknown): unknown => {
    return { key, target, operator, operand };
  };
  for (const [line, expected] of [
    ['mod("key1") > "0"', of('key1', 'mod', '>', 0)],
    ['m("k") != "3"', of('k', 'mod', '!=', 3)],
    ['version("k")="1"', of('k', 'version', '=', 1)],
    ['ver("k") < "9"', of('k', 'version', '<', 9)],
    ['create ( "k" ) = "0"', of('k', 'create', '=', 0)],
    ['c("k") = "99999999999999999999"', of('k', 'create', '=', Number.MAX_SAFE_INTEGER)],
    [String.raw`value("a \x41") = "\xff"`, of('a A', 'value', '=', { base64: '/w==' })],
    ['val("k") = ""', of('k', 'value', '=', '')],
    ['lease("k") = "0x10"', of('k', 'lease', '=', '16')],
  ] as const) {
    assert.deepEqual(parseCompare(line).wire, expected, line);
  }
});

test('parseCompare refuses an invalid condition, and names the valid syntax', () => {
  for (const [line, expected] of [
    ['mod(k) = 0', /mod\(k\) = 0 is not a comparison; for example: mod\("key1"\) > "0"/],
    [
      'foo("k") = "1"',
      /unknown target "foo"; valid targets are version, create, mod, value, lease/,
    ],
    ['toString("k") = "1"', /unknown target "toString"/],
    ['mod("k" = "1"', /missing "\)" after the key/],
    ['mod("k) = 1', /has no closing quote/],
    ['mod("k") >= "1"', /unknown operator ">="; valid operators are = != < >/],
    ['mod("k") == "1"', /unknown operator "=="/],
    ['mod("k") "1"', /missing operator/],
    ['mod("k") = 1', /the comparison value must be in double quotes/],
    ['mod("k") =', /the comparison value must be in double quotes/],
    ['mod("k") = "1" junk', /unexpected "junk"/],
    ['mod("k") = "x"', /"x" is not a valid mod: it must be a whole number/],
    ['mod("k") = "-1"', /"-1" is not a valid mod/],
    ['lease("k") = "beef"', /for hexadecimal, use 0xbeef/],
  ] as const) {
    assert.throws(() => parseCompare(line), { name: 'UsageError', message: expected }, line);
  }
});

test('parseStep accepts put, get and del with the options that they have on the command line', () => {
  assert.deepEqual(wireOf('put a b'), { put: { key: 'a', value: 'b' } });
  assert.deepEqual(wireOf('put a "b c" --lease=0x10 --prev-kv'), {
    put: { key: 'a', value: 'b c', lease: '16', prevKv: true },
  });
  assert.deepEqual(wireOf('put a --ignore-value'), { put: { key: 'a', ignoreValue: true } });
  assert.deepEqual(wireOf(String.raw`put -- -a "-\xff"`), {
    put: { key: '-a', value: { base64: 'Lf8=' } },
  });
  assert.deepEqual(
    wireOf('get "" --prefix --keys-only --limit=2 --order descend --sort-by MODIFY'),
    {
      range: { prefix: '', keysOnly: true, limit: 2, sortOrder: 'descend', sortTarget: 'mod' },
    },
  );
  assert.deepEqual(wireOf('get a z --rev 3 --consistency s'), {
    range: { key: 'a', rangeEnd: 'z', revision: 3, serializable: true },
  });
  assert.deepEqual(wireOf('del a --from-key --prev-kv'), {
    deleteRange: { key: 'a', rangeEnd: '\0', prevKv: true },
  });
});

test('parseStep refuses an invalid operation, and names the valid ones', () => {
  for (const [line, expected] of [
    ['PUT a b', /unknown operation "PUT"; valid operations are put, get, del/],
    ['help', /unknown operation "help"/],
    ['put a', /put requires a value, or --ignore-value/],
    ['put a b c', /too many arguments/],
    ['put a b --ignore-value', /cannot be used together/],
    ['put a b --lease 1 --ignore-lease', /cannot be used together/],
    ['put a b --lease x', /--lease is "x"; it must be a 64-bit integer/],
    ['get', /missing required argument 'key'/],
    ['get a --prefx', /unknown option '--prefx'\n\(Did you mean --prefix\?\)/],
    ['get a --help', /unknown option '--help'/],
    ['get a --limit x', /--limit is "x"/],
    ['get a --order up', /--order is "up"; it must be ASCEND or DESCEND/],
    ['get a --sort-by toString', /--sort-by is "toString"; it must be CREATE, KEY/],
    ['del a b --prefix', /cannot be used together/],
  ] as const) {
    assert.throws(() => parseStep(line), { name: 'UsageError', message: expected }, line);
  }
});
