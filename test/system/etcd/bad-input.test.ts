/** Sends gRPC requests that a cluster must refuse with etcd's status codes and texts. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { DescMethod, MessageInitShape } from '@bufbuild/protobuf';
import {
  DowngradeRequest_DowngradeAction as Action,
  Auth,
  Cluster,
  KV,
  Maintenance,
} from '../../../server/src/etcd/gen/rpc_pb.ts';
import { GrpcClient } from '../../support/etcd/grpc-client.ts';
import { until } from '../../support/processes/processes.ts';
import { planMembers, RealCluster, smallFiles } from '../../support/processes/real-cluster.ts';

const key = Buffer.from('a');

describe('the etcd API refuses', () => {
  let cluster: RealCluster;
  let client: GrpcClient;
  const statusOf = async <Method extends DescMethod>(
    method: Method,
    request: MessageInitShape<Method['input']>,
    metadata: Readonly<Record<string, string>> = {},
  ) => {
    const { code, message } = await client.call(method, request, metadata);
    return [code, decodeURIComponent(message)];
  };

  before(async () => {
    // Tokens must expire during the test.
    cluster = new RealCluster(await planMembers(3, [...smallFiles, '--auth-token-ttl', '1']));
    await cluster.start();
    const [first] = cluster.members;
    client = new GrpcClient(first?.address ?? '');
  });
  after(async () => {
    client?.close();
    await cluster?.kill();
  });

  test('a request above 1.5 MiB, and a message above the gRPC limit', async () => {
    const put = (bytes: number) => statusOf(KV.method.put, { key, value: Buffer.alloc(bytes) });
    assert.deepEqual(await put(1_572_864), [3, 'etcdserver: request is too large']);
    const [code, sentence] = await put(3_000_000);
    assert.equal(code, 8);
    assert.match(String(sentence), /^grpc: received message larger than max/);
    assert.deepEqual(await put(1_500_000), [0, '']);
  });

  test('a downgrade', async () => {
    for (const action of [Action.VALIDATE, Action.ENABLE, Action.CANCEL]) {
      const [code] = await statusOf(Maintenance.method.downgrade, { action, version: '3.5.0' });
      assert.equal(code, 12);
    }
  });

  test('a membership change that would lose the quorum', async () => {
    const { leader } = await cluster.leader();
    const { answers } = await client.call(Cluster.method.memberList, {});
    const idOf = (name: string) => answers[0]?.members.find((one) => one.name === name)?.ID;
    // The client uses the first member, and the leader must detect the loss.
    const [lost] = cluster.others(leader).filter((member) => member !== cluster.member(0));
    assert.ok(lost !== undefined);
    await lost.kill();
    const isLogged = async () =>
      leader.program.stdout
        .split('\n')
        .some((line) => line.includes('"peer_down"') && line.includes(`"peer":"${lost.name}"`));
    await until('the leader has noticed the loss', isLogged, cluster);
    const unhealthy = [14, 'etcdserver: unhealthy cluster'];
    const peerURLs = ['http://127.0.0.1:1'];
    assert.deepEqual(await statusOf(Cluster.method.memberAdd, { peerURLs }), unhealthy);
    for (const { name } of cluster.others(lost)) {
      const ID = idOf(name) ?? '';
      assert.deepEqual(await statusOf(Cluster.method.memberRemove, { ID }), unhealthy, name);
    }
    lost.start();
    await lost.ready();
  });

  test('an invented, changed or expired token', async () => {
    const { method } = Auth;
    await statusOf(method.userAdd, { name: 'root', password: 'secret' });
    await statusOf(method.userGrantRole, { user: 'root', role: 'root' });
    assert.deepEqual(await statusOf(method.authEnable, {}), [0, '']);
    const login = { name: 'root', password: 'secret' };
    const { answers } = await client.call(method.authenticate, login);
    const token = answers[0]?.token ?? '';
    const range = (given: string) => statusOf(KV.method.range, { key }, { token: given });
    const refused = [16, 'etcdserver: invalid auth token'];
    const other = token.at(-5) === 'A' ? 'B' : 'A';
    assert.deepEqual(await range('made.up'), refused);
    assert.deepEqual(await range(`${token.slice(0, -5)}${other}${token.slice(-4)}`), refused);
    let answer = await range(token);
    while (answer[0] === 0) answer = await range(token);
    assert.deepEqual(answer, refused, 'the token has expired');
    assert.deepEqual(await statusOf(KV.method.range, { key }), [
      3,
      'etcdserver: user name is empty',
    ]);
  });
});
