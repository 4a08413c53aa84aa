import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatAddress, parseAddress } from './address.ts';

test('an address is parsed into its host and port, and formatted as it was', () => {
  for (const [text, host, port] of [
    ['127.0.0.1:2379', '127.0.0.1', 2379],
    ['a.example:0', 'a.example', 0],
    ['[::1]:65535', '::1', 65_535],
    ['[fe80::1%eth0]:1', 'fe80::1%eth0', 1],
  ]) {
    assert.deepEqual(parseAddress(text), { host, port });
    assert.equal(formatAddress({ host, port }), text);
  }
});

test('a text without a host, a valid port or the brackets of IPv6 is no address', () => {
  for (const text of ['', 'a', 'a:', ':1', 'a:-1', 'a:65536', 'a:1/', '::1:2379', '[::1]'])
    assert.equal(parseAddress(text), undefined, text);
});
