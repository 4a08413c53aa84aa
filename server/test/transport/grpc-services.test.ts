import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { fromBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { GrpcClient } from '../../../test/support/etcd/grpc-client.ts';
import { openApis } from '../../../test/support/members/apis.ts';
import { Health } from '../../src/etcd/gen/health_pb.ts';
import { ServerReflection } from '../../src/etcd/gen/reflection-v1_pb.ts';
import { ServerReflection as Alpha } from '../../src/etcd/gen/reflection-v1alpha_pb.ts';

async function open(t: TestContext) {
  const { apis, store } = await openApis(t);
  const client = new GrpcClient(apis.address);
  t.after(() => client.close());
  return { client, store };
}

test('server reflection lists and describes the services, in v1 and v1alpha', async (t) => {
  const { client } = await open(t);
  for (const { method } of [ServerReflection, Alpha]) {
    const asked = client.open(method.serverReflectionInfo, () => {});
    asked.send({ messageRequest: { case: 'listServices', value: '' } });
    asked.send({ messageRequest: { case: 'fileContainingSymbol', value: 'etcdserverpb.KV' } });
    asked.send({ messageRequest: { case: 'fileContainingSymbol', value: 'etcdserverpb.KV.Put' } });
    asked.send({ messageRequest: { case: 'fileByFilename', value: 'kv.proto' } });
    asked.send({ messageRequest: { case: 'fileContainingSymbol', value: 'no.Such' } });
    asked.end();
    const { code, answers } = await asked.done;
    assert.equal(code, 0);
    const [list, symbol, , file, missing] = answers.map((answer) => answer.messageResponse);
    assert.ok(list?.case === 'listServicesResponse');
    const names = list.value.service.map((service) => service.name);
    for (const name of ['etcdserverpb.KV', 'v3lockpb.Lock', 'grpc.health.v1.Health']) {
      assert.ok(names.includes(name), name);
    }
    assert.ok(symbol?.case === 'fileDescriptorResponse');
    const files = symbol.value.fileDescriptorProto.map(
      (bytes) => fromBinary(FileDescriptorProtoSchema, bytes).name,
    );
    assert.deepEqual(files, ['rpc.proto', 'auth.proto', 'kv.proto']);
    assert.ok(file?.case === 'fileDescriptorResponse');
    assert.ok(missing?.case === 'errorResponse');
    assert.equal(missing.value.errorCode, 5);
  }
});

test('the health service reports SERVING while the member has a leader', async (t) => {
  const { client, store } = await open(t);
  const check = Health.method.check;
  const statusOf = async (service: string) =>
    (await client.call(check, { service })).answers[0]?.status;
  assert.equal(await statusOf(''), 1);
  assert.equal(await statusOf('etcdserverpb.KV'), 1);
  assert.equal((await client.call(check, { service: 'no.Such' })).code, 5);
  store.hasLeader = false;
  assert.equal(await statusOf(''), 2);
});
