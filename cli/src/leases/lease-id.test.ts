import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseLeaseId } from './lease-id.ts';

test('parseLeaseId accepts all 64-bit numbers, in decimal or with 0x in hexadecimal', () => {
  for (const [given, id] of [
    ['7', '7'],
    ['007', '7'],
    ['-7', '-7'],
    ['0x10', '16'],
    ['0x694DA20D6D27BC1F', '7587899125738748959'],
    ['0xffffffffffffffff', '-1'],
    ['9223372036854775807', '9223372036854775807'],
    ['-9223372036854775808', '-9223372036854775808'],
  ] as const) {
    assert.equal(parseLeaseId(given, 'the lease'), id);
  }
});

test('parseLeaseId refuses other text, and suggests 0x if it looks like hexadecimal', () => {
  for (const bad of ['', 'x', '1.5', '9223372036854775808', '0x', '0x10000000000000000']) {
    assert.throws(() => parseLeaseId(bad, 'the lease'), /the lease is .*64-bit integer/, bad);
  }
  assert.throws(() => parseLeaseId('694da20d', '--lease'), /for hexadecimal, use 0x694da20d/);
});
