/** Serializable reads that a gateway answers from memory. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from '@lockstep/client';
import { EtcdProcess, noEtcd as skip } from '../../support/etcd/etcd-process.ts';
import { gatewaysTo, startLockstepGateways } from '../../support/gateways/gateways.ts';
import { http, temporaryDirectory, until } from '../../support/processes/processes.ts';

const flags = ['--cache-bytes', '16MiB'];
const readers = 50;

/** Returns how many reads of keys an etcd has answered. */
async function rangesAt(address: string): Promise<number> {
  const { body } = await http(address, '/metrics');
  const rows = body.matchAll(/^grpc_server_handled_total\{.*grpc_method="Range".*\} (\S+)$/gm);
  return [...rows].reduce((sum, [, count]) => sum + Number(count), 0);
}

function openReaders(endpoint: string): Client[] {
  return Array.from({ length: readers }, () => new Client({ endpoints: endpoint }));
}

test('many readers of a prefix cost few requests at etcd, and see each change', {
  skip,
}, async (t) => {
  const etcd = await EtcdProcess.start(temporaryDirectory());
  t.after(() => etcd.kill());
  const { endpoints } = await gatewaysTo(t, [`http://${etcd.address}`], 1, flags);
  const [endpoint = ''] = endpoints;
  const clients = openReaders(endpoint);
  t.after(() => Promise.all(clients.map((client) => client.close())));
  const [writer] = clients;
  assert.ok(writer);
  const valuesOf = (): Promise<string[]> =>
    Promise.all(
      clients.map(async (client) => {
        const { kvs } = await client.range({ prefix: 'config/' }, { serializable: true });
        return kvs.map(({ value }) => value).join();
      }),
    );
  await writer.put('config/a', '0');
  await until('the range is cached', async () => {
    const before = await rangesAt(etcd.address);
    await valuesOf();
    return (await rangesAt(etcd.address)) - before <= 1;
  });
  const before = await rangesAt(etcd.address);
  for (let round = 1; round <= 5; round++) {
    await writer.put('config/a', String(round));
    await until(`all readers see ${round}`, async () =>
      (await valuesOf()).every((value) => value === String(round)),
    );
  }
  const sent = (await rangesAt(etcd.address)) - before;
  t.diagnostic(`${sent} requests at etcd for at least ${5 * readers} reads`);
  assert.ok(sent < readers, `${sent} requests`);
});

test('the cache serves Lockstep members too, and clients read what they wrote', async (t) => {
  const { endpoints } = await startLockstepGateways(t, { members: 1, gateways: 1, flags });
  const client = new Client({ endpoints });
  t.after(() => client.close());
  for (let round = 1; round <= 50; round++) {
    await client.put('config/a', String(round));
    for (let reads = 0; reads < 3; reads++) {
      const pair = await client.get('config/a', { serializable: true });
      assert.equal(pair?.value, String(round));
    }
  }
});
