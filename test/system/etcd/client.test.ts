/** Calls of the etcd client to a real etcd, directly and through nginx. */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { EtcdClient } from '../../../server/src/etcd/client/etcd-client.ts';
import { KV, Maintenance, Watch } from '../../../server/src/etcd/gen/rpc_pb.ts';
import { EtcdProcess, noEtcd as skip } from '../../support/etcd/etcd-process.ts';
import { freePorts } from '../../support/network/ports.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { noProxies, startNginx } from '../support/reverse-proxies.ts';

async function startEtcd(t: TestContext): Promise<string> {
  const etcd = await EtcdProcess.start(join(temporaryDirectory(), 'etcd'));
  t.after(() => etcd.kill());
  return etcd.address;
}

function clientOf(t: TestContext, endpoint: string): EtcdClient {
  const client = new EtcdClient({ endpoints: [endpoint], callTimeoutMs: 20_000 });
  t.after(() => client.close());
  return client;
}

const keyOf = (at: number) => Buffer.from(`key-${String(at).padStart(4, '0')}`);
const all = { key: keyOf(0), rangeEnd: Buffer.from('l') };

test('large values reach etcd and return unchanged, in responses and events', {
  skip,
}, async (t) => {
  const client = clientOf(t, await startEtcd(t));
  const watch = await client.open(Watch.method.watch);
  watch.send({ requestUnion: { case: 'createRequest', value: { ...all, fragment: true } } });
  const answers = watch.answers();
  assert.equal((await answers.next()).value?.created, true);
  const sizes = [0, 1, 16_370, 65_535, 300_000, ...Array<number>(18).fill(1_500_000)];
  const values = sizes.map((size, at) => Buffer.alloc(size, `value ${at} `));
  const puts = values.map((value, at) => client.call(KV.method.put, { key: keyOf(at), value }));
  await Promise.all(puts);
  const { kvs } = await client.call(KV.method.range, all);
  assert.equal(kvs.length, values.length);
  for (const [at, { value }] of kvs.entries()) assert.ok(values[at]?.equals(value), `key ${at}`);
  const received = new Map<string, Uint8Array>();
  while (received.size < values.length) {
    for (const { kv } of (await answers.next()).value?.events ?? []) {
      if (kv !== undefined) received.set(Buffer.from(kv.key).toString(), kv.value);
    }
  }
  for (const [at, value] of values.entries()) {
    assert.ok(value.equals(received.get(keyOf(at).toString()) ?? Buffer.from('missing')));
  }
  watch.cancel();
  const tooLarge = { key: keyOf(0), value: Buffer.alloc(2_200_000) };
  await assert.rejects(
    client.call(KV.method.put, tooLarge),
    /request is too large|larger than max/,
  );
  const snapshot = await client.open(Maintenance.method.snapshot);
  snapshot.send({});
  snapshot.end();
  let bytes = 0;
  for await (const { blob } of snapshot.answers()) bytes += blob.length;
  assert.ok(bytes > 27_000_000);
});

test('calls succeed while a proxy replaces their connections', {
  skip: skip || noProxies,
}, async (t) => {
  const [port = 0] = await freePorts(1);
  const site = `server {
    listen 127.0.0.1:${port} http2;
    keepalive_requests 50;
    http2_max_concurrent_streams 8;
    client_max_body_size 0;
    location / { grpc_pass grpc://${await startEtcd(t)}; }
  }`;
  await startNginx(t, site, port);
  const client = clientOf(t, `127.0.0.1:${port}`);
  const puts = Array.from({ length: 500 }, (_, at) =>
    client.call(KV.method.put, {
      key: keyOf(at),
      value: Buffer.alloc(at % 50 === 0 ? 200_000 : 10),
    }),
  );
  await Promise.all(puts);
  const { kvs } = await client.call(KV.method.range, all);
  assert.equal(kvs.length, 500);
  // Each request ran once.
  assert.ok(kvs.every(({ version }) => version === 1n));
});
