/** A large or slow response costs only its client, on a member with the heap of a 512 MiB container. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { connect } from 'node:http2';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@lockstep/client';
import { WebSocket } from 'ws';
import { KV, Watch } from '../../../server/src/etcd/gen/rpc_pb.ts';
import { GrpcClient } from '../../support/etcd/grpc-client.ts';
import { until } from '../../support/processes/processes.ts';
import { planMembers, RealCluster } from '../../support/processes/real-cluster.ts';

const values = 40;
const range = { key: btoa('large/'), range_end: btoa('large0') };
const grpcRange = { key: Buffer.from('large/'), rangeEnd: Buffer.from('large0') };

describe('large responses of a small member', () => {
  let cluster: RealCluster;
  let client: Client;
  let address: string;

  before(async () => {
    const [plan] = await planMembers(1, []);
    const variables = { NODE_OPTIONS: '--max-old-space-size=256' };
    cluster = new RealCluster([{ ...plan, variables }]);
    await cluster.start();
    address = plan.clientAddress;
    client = new Client({ endpoints: address, callTimeoutMs: 60_000 });
    for (let at = 0; at < values; at++) await client.put(`large/${at}`, `${at % 10}`.repeat(1e6));
  });

  after(async () => {
    await client.close();
    await cluster.kill();
  });

  async function post(path, body) {
    const asked = request(`http://${address}/v3/kv/${path}`, { method: 'POST', agent: false });
    const [response] = await once(asked.end(JSON.stringify(body)), 'response');
    return response;
  }

  async function sizeOf(response, pauseMs = 0) {
    let bytes = 0;
    for await (const chunk of response) {
      bytes += chunk.length;
      if (pauseMs > 0 && bytes % 1e6 < chunk.length) await sleep(pauseMs);
    }
    return bytes;
  }

  const stalledReaders = {
    async gRPC(t) {
      const session = connect(`http://${address}`);
      t.after(() => session.destroy());
      const stream = session.request({
        ':method': 'POST',
        ':path': '/etcdserverpb.KV/Range',
        'content-type': 'application/grpc',
      });
      stream.end(Buffer.from('\0\0\0\0\x10\x0a\x06large/\x12\x06large0'));
      await once(stream, 'response');
    },
    async HTTP(t) {
      const response = await post('range', range);
      t.after(() => response.destroy());
    },
  };

  for (const [api, stall] of Object.entries(stalledReaders)) {
    test(`a stalled reader over ${api} holds up no watch and no read`, async (t) => {
      const other = new GrpcClient(address);
      t.after(() => other.close());
      const responses = [];
      const watch = other.open(Watch.method.watch, (response) => responses.push(response));
      watch.send({ requestUnion: { case: 'createRequest', value: { key: Buffer.from('a') } } });
      await until('the watch is created', () => responses.length === 1);
      await stall(t);
      await client.put('a', api);
      assert.equal((await other.call(KV.method.range, { key: Buffer.from('a') })).code, 0);
      const { code, answers } = await other.call(KV.method.range, grpcRange);
      assert.deepEqual([code, answers[0].kvs.length], [0, values]);
      assert.equal(String(responses[1].events[0].kv.value), api);
    });
  }

  test('many concurrent JSON reads are all answered in full', async () => {
    const outcomes = await Promise.all(
      Array.from({ length: 30 }, async () => {
        const response = await post('range', range);
        const bytes = await sizeOf(response);
        return response.statusCode === 200 && bytes > values * 1.33e6
          ? 'full'
          : response.statusCode;
      }),
    );
    assert.deepEqual(new Set(outcomes), new Set(['full']));
  });

  test('stalled readers that fill the limit hold up no read of one piece, and give way to larger ones', async (t) => {
    await client.put('medium', 'x'.repeat(100_000));
    for (const stall of Object.values(stalledReaders)) await stall(t);
    const other = new GrpcClient(address);
    t.after(() => other.close());
    const order = [];
    await Promise.all(
      [grpcRange, { key: Buffer.from('medium') }].map(async (request) => {
        const { code, answers } = await other.call(KV.method.range, request);
        order.push([code, answers[0]?.kvs.length]);
      }),
    );
    assert.deepEqual(order, [
      [0, 1],
      [0, values],
    ]);
  });

  test('a slow JSON reader gets the whole response', async () => {
    assert.ok((await sizeOf(await post('range', range), 150)) > values * 1.33e6);
  });

  test("a transaction's response may be larger than the heap", async () => {
    const success = Array.from({ length: 10 }, () => ({ request_range: range }));
    assert.ok((await sizeOf(await post('txn', { success }))) > 10 * values * 1.33e6);
  });

  test('a response over a WebSocket arrives as one message', async (t) => {
    const socket = new WebSocket(`ws://${address}/v3/kv/range`);
    t.after(() => socket.terminate());
    await once(socket, 'open');
    socket.send(JSON.stringify(range));
    const [message, isBinary] = await once(socket, 'message');
    assert.deepEqual([JSON.parse(message).kvs.length, isBinary], [values, false]);
  });
});
