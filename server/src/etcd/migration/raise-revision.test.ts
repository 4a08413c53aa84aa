import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import { KV } from '../gen/rpc_pb.ts';
import type { ClusterClient } from './cluster-client.ts';
import type { MigrationEvent } from './progress-events.ts';
import { raiseByWriting } from './raise-revision.ts';

test('raising the revision of etcd by writes reports progress', async () => {
  let revision = 100;
  const call = async (method: unknown) => {
    if (method !== KV.method.compact) revision++;
    return { header: { revision: BigInt(revision) } };
  };
  const events: MigrationEvent[] = [];
  const reached = await raiseByWriting({ call } as unknown as ClusterClient, {
    now: 100,
    revision: 25_100,
    source: 15_100,
    scratch: 'scratch' as ByteString,
    tell: (event) => events.push(event),
  });
  assert.equal(reached, 25_101);
  assert.deepEqual(events, [
    { type: 'raising', revision: 10_100, to: 25_100 },
    { type: 'raising', revision: 20_100, to: 25_100 },
  ]);
});
