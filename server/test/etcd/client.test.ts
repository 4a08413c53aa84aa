import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorTable } from '@lockstep/client/internal/protocol';
import { EtcdClient } from '../../src/etcd/client/etcd-client.ts';
import { KV, Watch } from '../../src/etcd/gen/rpc_pb.ts';
import { GrpcError, grpcCodes } from '../../src/etcd/messages/grpc-status.ts';
import { MigrationSide } from '../support/migration-rig.ts';

test('closing a watch keeps the connection and its other calls', async (t) => {
  const { proxy } = await MigrationSide.start(t);
  // The second endpoint refuses connections, so that switching endpoints would fail the test.
  const client = new EtcdClient({
    endpoints: [proxy.address, '127.0.0.1:1'],
    callTimeoutMs: 5_000,
  });
  t.after(() => client.close());
  const [closed, kept] = [
    await client.open(Watch.method.watch),
    await client.open(Watch.method.watch),
  ];
  const value = { key: Buffer.from('a') };
  for (const watch of [closed, kept]) {
    watch.send({ requestUnion: { case: 'createRequest', value } });
  }
  const [answers, others] = [closed.answers(), kept.answers()];
  assert.equal((await answers.next()).value?.created, true);
  assert.equal((await others.next()).value?.created, true);
  const end = answers.next();
  closed.cancel();
  await assert.rejects(end);
  await client.call(KV.method.put, value);
  assert.equal((await others.next()).value?.events.length, 1);
  assert.equal(client.endpoint, proxy.address);
});

test('the client logs in again when its token has expired or permissions have changed', (t) => {
  const user = { name: 'ada', password: 'a' };
  const client = new EtcdClient({ endpoints: ['127.0.0.1:1'], callTimeoutMs: 5_000, user });
  t.after(() => client.close());
  const isDropped = ({ grpc, text }: { readonly grpc: number; readonly text: string }) =>
    client.dropInvalidToken(new GrpcError(grpc, text));
  assert.equal(isDropped(errorTable.invalid_auth_token), true);
  // Tokens of the type JWT contain the revision of the permissions.
  assert.equal(isDropped(errorTable.auth_revision_old), true);
  assert.equal(isDropped(errorTable.permission_denied), false);
});

test('the client can be closed while it receives responses', async (t) => {
  const { proxy } = await MigrationSide.start(t);
  for (let round = 0; round < 20; round++) {
    const client = new EtcdClient({ endpoints: [proxy.address], callTimeoutMs: 5_000 });
    let left = 500;
    const revisions = new Set<bigint | undefined>();
    const put = () => client.call(KV.method.put, { key: Buffer.from('a') });
    const write = async (): Promise<void> => {
      while (left-- > 0) revisions.add((await put()).header?.revision);
      client.close();
    };
    const outcomes = await Promise.allSettled(Array.from({ length: 100 }, write));
    const errors = outcomes.flatMap((one) => (one.status === 'rejected' ? [one.reason] : []));
    // Each call either got a response of its own, or failed because of the close.
    assert.equal(revisions.size + errors.length, 500);
    for (const error of errors) assert.equal(error.code, grpcCodes.unavailable, error);
    await assert.rejects(put(), /the client is closed/);
  }
});
