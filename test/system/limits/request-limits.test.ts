import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client, op } from '@lockstep/client';
import { limitsOf } from '@lockstep/client/internal';
import { noEtcd as skip } from '../../support/etcd/etcd-process.ts';
import { startGateways } from '../../support/gateways/gateways.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';

async function checkLimits(endpoints: readonly string[], bytes: number, operations: number) {
  await using client = new Client({ endpoints, callTimeoutMs: 60_000 });
  const { requestBytesMax, txnOperationsMax } = await limitsOf(client);
  assert.equal(txnOperationsMax, operations);
  assert.ok(requestBytesMax <= bytes && requestBytesMax > 0.95 * bytes, `${requestBytesMax}`);
  const puts = (length: number) =>
    client.txn({ success: Array.from({ length }, (_, at) => op.put(`${at}`, '')) });
  await puts(operations);
  await assert.rejects(puts(operations + 1), { code: 'too_many_operations' });
  await assert.rejects(puts(70_000), /more than 250000 values/);
  await client.put('k', new Uint8Array(requestBytesMax - 1).fill(255));
  assert.equal((await client.get('k'))?.valueBytes.length, requestBytesMax - 1);
  for (const size of [bytes, 21 * 2 ** 20])
    await assert.rejects(client.put('k', 'v'.repeat(size)), { code: 'request_too_large' });
}

const flagsFor = (bytes: number, operations: number): string[] =>
  `--max-request-bytes ${bytes} --max-txn-ops ${operations}`.split(' ');

test('a client can use the raised limits of a member', async (t) => {
  const { endpoints } = await startCluster(t, 1, flagsFor(8_000_000, 500));
  await checkLimits(endpoints, 8_000_000, 500);
});

for (const [bytes, operations] of [
  [300_000, 64],
  [5_000_000, 1_000],
] as const) {
  test(`a gateway finds etcd's limits of ${bytes} bytes and ${operations} operations`, {
    skip,
  }, async (t) => {
    const { endpoints } = await startGateways(t, {
      gateways: 1,
      flags: flagsFor(bytes, operations),
    });
    await checkLimits(endpoints, bytes, operations - 3);
  });
}
