import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ByteString, bytesFromArray } from '@lockstep/client/internal/protocol';
import * as fc from 'fast-check';
import { addressOf, folderOf, fragmentOf, keyAddress, viewAddress } from './url-fragment.ts';

const bytes = fc.oneof(
  fc.uint8Array({ minLength: 1 }).map(bytesFromArray),
  fc
    .string({ unit: fc.constantFrom(...'a/?&=%#. +'), minLength: 1 })
    .map((text) => text as ByteString),
);

test('every address survives the way through a URL', async () => {
  const keys = fc.record({
    view: fc.constant('keys' as const),
    name: fc.constant(undefined),
    folder: bytes.map(folderOf),
    key: fc.option(bytes, { nil: undefined }),
    search: fc.string({ unit: 'grapheme' }),
    prefix: fc.option(bytes, { nil: undefined }),
    internal: fc.boolean(),
  });
  const named = fc
    .string({ unit: 'grapheme', minLength: 1 })
    .map((name) => viewAddress('locks', name));
  const addresses = fc.oneof(
    keys,
    named,
    bytes.map((key) => keyAddress(key)),
  );
  const property = fc.property(addresses, (address) => {
    const { hash } = new URL(`http://host/${fragmentOf(address)}`);
    assert.deepEqual(addressOf(hash), { ...address });
  });
  await fc.assert(property, { seed: 1, numRuns: 500 });
});

test('an address that people type is understood, and an unknown one shows the overview', () => {
  assert.deepEqual(addressOf('#keys/a/100%'), keyAddress('a/100%' as ByteString));
  assert.deepEqual(addressOf('#keys/'), viewAddress('keys'));
  for (const fragment of ['', '#', '#nothing/a'])
    assert.deepEqual(addressOf(fragment), viewAddress('overview'));
});
