import { http } from '../../support/processes/processes.ts';
import type { OnceCall } from './answers.ts';
import { released } from './latest.ts';
import { longTtl } from './own-process.ts';
import { compactRevision } from './stored-values.ts';

const { Client, Counter } = released.client;

export async function writeKeys(address: string): Promise<void> {
  await using client = new Client({ endpoints: address });
  // Fills a log segment, which causes a snapshot. All later writes are only in the log.
  await client.put('large', 'large value '.repeat(20_000));
  for (const value of ['1', '2', '3']) await client.put('config/size', value);
  await client.put('config/old', 'deleted before the compaction');
  await client.delete('config/old');
  await client.put('config/mode', 'fast');
  await client.delete('config/mode');
  await client.compact(compactRevision);
  await client.put('config/size', '4');
  await client.put('config/mode', 'safe');
  await client.put('config/gone', 'deleted after the compaction');
  await client.delete('config/gone');
  await client.put('config/empty', '');
  await client.put('text/schlüssel 北京 🗝', 'größer ✓\n\u0000"quoted"');
  await client.put(
    // Gateways refuse keys that begin with the byte 0xFF.
    Uint8Array.of(0xfe, 0, 1, 0x2f),
    Uint8Array.from({ length: 256 }, (_, at) => at),
  );
  await client.leases.grant({ ttl: longTtl, id: '7' });
  await client.put('leased/one', '1', { lease: '7' });
  await client.put('leased/two', '2', { lease: '7' });
  await client.leases.grant({ ttl: longTtl, id: '9223372036854775807' });
  await client.leases.grant({ ttl: longTtl, id: '8' });
  await client.put('leased/revoked', '1', { lease: '8' });
  await client.leases.revoke('8');
  await new Counter(client, 'counter').add(41);
}

/** Makes calls with a client id and sequence numbers, so that the cluster keeps their replies for retries. */
export async function makeOnceCalls(address: string): Promise<OnceCall[]> {
  const call = (method: string, params: object) =>
    http(address, `/v1/${method}`, { method: 'POST', body: JSON.stringify(params) });
  const { clientId } = JSON.parse((await call('client.register', {})).body);
  const put = { put: { key: 'once/b', value: '1', prevKv: true } };
  const get = { range: { key: 'once/a' } };
  const bare: readonly (readonly [string, object])[] = [
    ['kv.put', { key: 'once/a', value: '1', prevKv: true }],
    ['kv.put', { key: 'once/a', value: '2', prevKv: true }],
    ['kv.txn', { compare: [], success: [put, get], failure: [] }],
    ['kv.deleteRange', { key: 'once/a', prevKv: true }],
    ['lease.grant', { id: '11', ttl: longTtl }],
    ['kv.put', { key: 'once/c', value: 'refused', lease: '12' }],
  ];
  const calls: OnceCall[] = [];
  for (const [at, [method, fields]] of bare.entries()) {
    const params = { ...fields, once: { clientId, sequence: at + 1, ackedBelow: 1 } };
    const { status, body } = await call(method, params);
    calls.push({ method, params, status, reply: JSON.parse(body) });
  }
  return calls;
}
