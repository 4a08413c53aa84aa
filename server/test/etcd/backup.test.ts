import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RequestError } from '@lockstep/client/internal/protocol';
import { GrpcClient } from '../../../test/support/etcd/grpc-client.ts';
import { openApis } from '../../../test/support/members/apis.ts';
import { Maintenance } from '../../src/etcd/gen/rpc_pb.ts';

test('gRPC clients learn why the member canceled a backup', async (t) => {
  const { apis, store } = await openApis(t);
  const reason = 'the backup was canceled';
  store.snapshots.parts = [new Uint8Array(8)];
  store.snapshots.failure = new RequestError('too_many_requests', reason);
  const grpc = new GrpcClient(apis.address);
  t.after(() => grpc.close());
  const { code, message } = await grpc.call(Maintenance.method.snapshot, {});
  assert.deepEqual([code, message], [8, reason]);
});
