/** A stand-in for etcd 3.7: a proxy that removes the leases from keys-only ranges. */
import { once } from 'node:events';
import { connect, createServer } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import { fromBinary, toBinary } from '@bufbuild/protobuf';
import { KV, RangeRequest_SortTarget } from '../../../server/src/etcd/gen/rpc_pb.ts';
import type { TestLike } from '../processes/processes.ts';

const methods = {
  '/etcdserverpb.KV/Range': KV.method.range,
  '/etcdserverpb.KV/Txn': KV.method.txn,
};
const prefixBytes = 5;

function removeLeases(request, response, proxy): void {
  if (request.sortTarget === RangeRequest_SortTarget.VALUE)
    proxy.sortedValuesMax = Math.max(proxy.sortedValuesMax, Number(response.count));
  if (request.keysOnly && request.sortTarget !== RangeRequest_SortTarget.VALUE)
    for (const kv of response.kvs) kv.lease = '0';
  const branch = response.succeeded ? request.success : request.failure;
  for (const [at, result] of (response.responses ?? []).entries())
    removeLeases(branch[at].request.value, result.response.value, proxy);
}

function rewritten(method, request: Buffer, response: Buffer, proxy): Buffer {
  if (response.length === 0) return response;
  const message = fromBinary(method.output, response.subarray(prefixBytes));
  removeLeases(fromBinary(method.input, request.subarray(prefixBytes)), message, proxy);
  const frame = Buffer.concat([Buffer.alloc(prefixBytes), toBinary(method.output, message)]);
  frame.writeUInt32BE(frame.length - prefixBytes, 1);
  return frame;
}

/**
 * Returns the proxy's address, the size of the largest response to a read so far, and the most
 * values that etcd has had to load for one sorted range. The proxy awaits `beforeResponse` before
 * it passes on the response to a range or transaction.
 */
export async function omitLeases(t: TestLike, etcdAddress: string) {
  const proxy = {
    address: '',
    responseBytesMax: 0,
    sortedValuesMax: 0,
    beforeResponse: async () => {},
  };
  const etcd = connect(`http://${etcdAddress}`).on('error', () => {});
  const server = createServer().on('stream', (stream, headers) => {
    if (headers[':method'] !== 'POST')
      return stream.respond({ ':status': 404 }, { endStream: true });
    const upstream = etcd.request(headers);
    for (const one of [stream, upstream]) one.on('error', () => {});
    stream.on('close', () => upstream.close());
    let trailers = {};
    upstream.on('trailers', (received) => (trailers = received));
    stream.on('wantTrailers', () => stream.sendTrailers(trailers));
    const method = methods[headers[':path']];
    const sent: Buffer[] = [];
    stream.on('data', (chunk) => method && sent.push(chunk)).pipe(upstream);
    upstream.on('response', async (response) => {
      if (stream.destroyed) return;
      const endStream = 'grpc-status' in response;
      stream.respond(response, { endStream, waitForTrailers: !endStream });
      if (endStream) return;
      if (method === undefined) return void upstream.pipe(stream);
      const body = await buffer(upstream).catch(() => Buffer.alloc(0));
      proxy.responseBytesMax = Math.max(proxy.responseBytesMax, body.length);
      await proxy.beforeResponse();
      stream.end(rewritten(method, Buffer.concat(sent), body, proxy));
    });
  });
  server.on('session', (session) => t.after(() => session.destroy()));
  t.after(() => {
    etcd.destroy();
    server.close();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  proxy.address = `127.0.0.1:${server.address().port}`;
  return proxy;
}
