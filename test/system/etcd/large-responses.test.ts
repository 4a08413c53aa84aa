/** A large or slow response costs only its client, on a member with the heap of a 512 MiB container. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { connect } from 'node:http2';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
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
    await fill('0');
  });

  async function fill(character) {
    for (let at = 0; at < values; at++) await client.put(`large/${at}`, character.repeat(1e6));
  }

  /** Resolves with a function that changes another key, and waits for its event and for a read. */
  async function bystander(t) {
    const other = new GrpcClient(address);
    t.after(() => other.close());
    const responses = [];
    const watch = other.open(Watch.method.watch, (response) => responses.push(response));
    watch.send({ requestUnion: { case: 'createRequest', value: { key: Buffer.from('a') } } });
    await until('the watch is created', () => responses.length === 1);
    return async () => {
      await client.put('a', t.name);
      assert.equal((await other.call(KV.method.range, { key: Buffer.from('a') })).code, 0);
      const { code, answers } = await other.call(KV.method.range, grpcRange);
      assert.equal(code, 0);
      await until('the event arrives', () => responses.length === 2);
      assert.equal(String(responses[1].events[0].kv.value), t.name);
      return answers[0].kvs.length;
    };
  }

  async function unsentBytes() {
    const metrics = await (await fetch(`http://${address}/metrics`)).text();
    return Number(/^lockstep_\w*unsent\w* (\S+)/m.exec(metrics)[1]);
  }

  after(async () => {
    await client.close();
    await cluster.kill();
  });

  async function post(path, body) {
    const asked = request(`http://${address}/v3/${path}`, { method: 'POST', agent: false });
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
      const response = await post('kv/range', range);
      t.after(() => response.destroy());
    },
    async WebSocket(t) {
      const socket = new WebSocket(`ws://${address}/v3/kv/range`);
      t.after(() => socket.terminate());
      await once(socket, 'open');
      socket.send(JSON.stringify(range));
      socket.pause();
      await until('the response has begun', async () => (await unsentBytes()) > 20e6);
    },
  };

  for (const [api, stall] of Object.entries(stalledReaders)) {
    test(`a stalled reader over ${api} holds up no watch and no read`, async (t) => {
      const proceed = await bystander(t);
      await stall(t);
      assert.equal(await proceed(), values);
      assert.ok((await unsentBytes()) > 20e6, 'the stalled reader is still connected');
    });
  }

  /** Resolves with a function that resumes two paused watchers, which must get every event. */
  async function pausedWatchers(t) {
    const overHttp = await post('watch', { create_request: { key: btoa('paused') } });
    t.after(() => overHttp.destroy());
    const session = connect(`http://${address}`);
    t.after(() => session.destroy());
    const overGrpc = session.request({
      ':method': 'POST',
      ':path': '/etcdserverpb.Watch/Watch',
      'content-type': 'application/grpc',
    });
    overGrpc.write(Buffer.from('\0\0\0\0\x0a\x0a\x08\x0a\x06paused'));
    await once(overGrpc, 'readable');
    // More than the buffers of a socket hold.
    for (let at = 0; at < 12; at++) await client.put('paused', 'x'.repeat(1e6));
    return async () => {
      await client.put('paused', 'last');
      for (const [watcher, last] of [
        [overHttp, btoa('last')],
        [overGrpc, 'last'],
      ]) {
        let text = '';
        for await (const chunk of watcher) {
          text = text.slice(-last.length) + chunk;
          if (text.includes(last)) break;
        }
        assert.ok(text.includes(last), 'the watcher was cut off');
      }
    };
  }

  for (const [api, stall] of Object.entries(stalledReaders)) {
    test(`a blocked queue cuts off stalled readers over ${api}, but no paused watcher`, async (t) => {
      await until('earlier readers are gone', async () => (await unsentBytes()) === 0);
      const resume = await pausedWatchers(t);
      const proceed = await bystander(t);
      // Take up a quarter of the heap, which is all the room for such responses.
      while ((await unsentBytes()) < 95e6) await stall(t);
      // A waiting read would be rejected before the usual timeout ends the stalled ones.
      assert.equal(await proceed(), values);
      await resume();
    });
  }

  test('a stalled watcher of a large revision holds up no other watch, and gets it in full', async (t) => {
    const proceed = await bystander(t);
    const response = await post('watch', { create_request: { ...range, prev_kv: true } });
    t.after(() => response.destroy());
    await client.delete({ prefix: 'large/' });
    assert.equal(await proceed(), 0);
    assert.ok((await unsentBytes()) > 20e6, 'the stalled watcher is still connected');
    for await (const line of createInterface({ input: response })) {
      const { events } = JSON.parse(line).result;
      if (events === undefined) continue;
      assert.equal(events.length, values);
      break;
    }
    await fill('0');
  });

  test('slow readers get their own revisions in full while the store is rewritten', async () => {
    const outcomes = [];
    for (const character of '123456') {
      const response = await post('kv/range', range);
      await fill(character);
      outcomes.push(json(response));
      await outcomes.at(-2);
    }
    const seen = (await Promise.all(outcomes)).map(({ kvs }) => [
      kvs.length,
      ...new Set(kvs.map(({ value }) => atob(value.slice(0, 4))[0])),
    ]);
    assert.deepEqual(
      seen,
      [...'012345'].map((character) => [values, character]),
    );
  });

  test('many concurrent JSON reads are all answered in full', async () => {
    const outcomes = await Promise.all(
      Array.from({ length: 10 }, async () => {
        const response = await post('kv/range', range);
        const bytes = await sizeOf(response);
        return response.statusCode === 200 && bytes > values * 1.33e6
          ? 'full'
          : response.statusCode;
      }),
    );
    assert.deepEqual(new Set(outcomes), new Set(['full']));
  });

  test('a slow JSON reader gets the whole response', async () => {
    assert.ok((await sizeOf(await post('kv/range', range), 150)) > values * 1.33e6);
  });

  test("a transaction's response may be larger than the heap", async () => {
    const success = Array.from({ length: 10 }, () => ({ request_range: range }));
    assert.ok((await sizeOf(await post('kv/txn', { success }))) > 10 * values * 1.33e6);
  });

  test('a response over a WebSocket arrives as one message', async (t) => {
    const socket = new WebSocket(`ws://${address}/v3/kv/range`);
    t.after(() => socket.terminate());
    await once(socket, 'open');
    socket.send(JSON.stringify(range));
    const [message, isBinary] = await once(socket, 'message');
    assert.deepEqual([JSON.parse(message).kvs.length, isBinary], [values, false]);
  });

  test('concurrent keys-only lists of many keys are all answered', async () => {
    await client.delete({ prefix: 'large/' });
    for (let batch = 0; batch < 500; batch++) {
      const success = Array.from({ length: 120 }, (_, at) => ({
        request_put: { key: btoa(`large/${batch}/${at}`), value: btoa('value') },
      }));
      await sizeOf(await post('kv/txn', { success }));
    }
    const lists = Array.from({ length: 50 }, () => post('kv/range', { ...range, keys_only: true }));
    const [first, ...sizes] = await Promise.all(
      lists.map(async (list, at) => (at === 0 ? json : sizeOf)(await list)),
    );
    assert.deepEqual([first.kvs.length, first.kvs.some(({ value }) => value)], [60_000, false]);
    assert.deepEqual(new Set(sizes), new Set([JSON.stringify(first).length]));
  });
});
