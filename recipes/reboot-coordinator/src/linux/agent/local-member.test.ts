import assert from 'node:assert/strict';
import { test } from 'node:test';
import { localMemberOf } from './local-member.ts';

/** Addresses for documentation, which no host has. */
const [far, farther] = ['198.51.100.1:2380', 'https://[2001:db8::1]:2380'];

function among(...addresses: string[]) {
  return localMemberOf(
    addresses.map((peerAddress, at) => ({ name: `m${at + 1}`, peerAddress, clientAddress: '' })),
  );
}

test('the one local voter of three is found by its address or its name', async () => {
  for (const own of ['127.0.0.1:2380', 'localhost:2380', 'http://127.0.0.1:2380']) {
    assert.deepEqual(await among(far, own, farther), { name: 'm2' });
  }
  assert.deepEqual(await among(far, farther, ''), {});
});

test('a host that the store cannot do without gets a warning instead', async () => {
  const found = [await among('127.0.0.1:1', far), await among('127.0.0.1:1', '127.0.0.2:1', far)];
  assert.deepEqual(
    found.map(({ name }) => name),
    [undefined, undefined],
  );
  assert.match(found[0]?.warning ?? '', /member m1, and the cluster has only 2 voters/);
  assert.match(found[1]?.warning ?? '', /2 of the cluster's 3 voters/);
});
