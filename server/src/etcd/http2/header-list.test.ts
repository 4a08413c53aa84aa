import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HeaderList } from './header-list.ts';

type Pair = readonly [name: string, value: string];

const whole: readonly Pair[] = [
  [':method', 'GET'],
  [':scheme', 'http'],
  [':path', '/'],
];

function list(...pairs: readonly Pair[]): HeaderList {
  return new HeaderList(pairs.map(([name, value]) => ({ name, value })));
}

test('repeated headers are joined, except headers that allow only one value', () => {
  const twice: readonly Pair[] = [
    ['cookie', 'a=1'],
    ['cookie', 'b=2'],
    ['x', '1'],
    ['x', '2'],
    ['authorization', 'first'],
    ['authorization', 'second'],
    ['__proto__', 'an ordinary name'],
  ];
  assert.deepEqual(Object.entries(list(...whole, ...twice).request ?? {}), [
    ...whole,
    ['cookie', 'a=1; b=2'],
    ['x', '1, 2'],
    ['authorization', 'first'],
    ['__proto__', 'an ordinary name'],
  ]);
});

test('request is undefined when a header or pseudo-header is malformed or missing', () => {
  const [method, scheme, path] = whole as [Pair, Pair, Pair];
  const cases: readonly (readonly Pair[])[] = [
    [method, scheme],
    [method, path],
    [scheme, path],
    [method, scheme, [':path', '']],
    [...whole, method],
    [...whole, [':status', '200']],
    [...whole, [':unknown', 'a']],
    [method, scheme, ['a', 'b'], path],
    [...whole, ['Upper', 'a']],
    [...whole, ['', 'a']],
    [...whole, ['a b', 'a']],
    [...whole, ['a', 'b\r\nc: d']],
    [...whole, ['a', 'b\0']],
    [...whole, ['connection', 'close']],
    [...whole, ['transfer-encoding', 'chunked']],
    [...whole, ['te', 'gzip']],
  ];
  for (const pairs of cases) assert.equal(list(...pairs).request, undefined, JSON.stringify(pairs));
  assert.equal(list(...whole, ['te', 'trailers'], ['a', ' \tb \t c ']).request?.a, 'b \t c');
});

test('trailers are rejected when they contain pseudo-headers or connection headers', () => {
  assert.equal(list(['grpc-status', '0']).areTrailers, true);
  assert.equal(list().areTrailers, true);
  assert.equal(list([':path', '/']).areTrailers, false);
  assert.equal(list(['connection', 'close']).areTrailers, false);
});
