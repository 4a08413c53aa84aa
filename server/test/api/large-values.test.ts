import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { Client } from '@lockstep/client';
import { bytesSubprotocol, subprotocol } from '@lockstep/client/internal/protocol';
import { WebSocket } from 'ws';
import { connect, openApis } from '../../../test/support/members/apis.ts';

const values = [
  Buffer.from('small'),
  Buffer.from('\ufeff"ä"\n😀\\'.repeat(200)),
  Buffer.alloc(1024, 0xff),
  // Longer than a fragment.
  Buffer.alloc(300_000, 'abc'),
];

async function filled(t: TestContext) {
  const open = await openApis(t);
  const client = new Client({ endpoints: open.apis.address, learnEndpoints: false });
  t.after(() => client.close());
  for (const [at, value] of values.entries()) await client.put(`ö/${at}`, value);
  return { open, client };
}

test('[W-15] a client that offers the subprotocol receives large values after the text', async (t) => {
  const { open } = await filled(t);
  const socket = new WebSocket(`ws://${open.apis.address}/v1/ws`, [subprotocol, bytesSubprotocol]);
  t.after(() => socket.terminate());
  await once(socket, 'open');
  assert.equal(socket.protocol, bytesSubprotocol);
  for (const method of ['kv.range', 'kv.scan']) {
    socket.send(JSON.stringify({ jsonrpc: '2.0', id: 1, method, params: { prefix: 'ö/' } }));
    const bytes = await new Promise<Buffer>((resolve) => {
      socket.on('message', (data: Buffer, isBinary) => isBinary && resolve(data));
    });
    const end = 4 + bytes.readUInt32BE(0);
    const { kvs } = JSON.parse(bytes.toString('utf8', 4, end)).result;
    assert.deepEqual(
      kvs.map(({ value }: { value: unknown }) => value),
      ['small', ...values.slice(1).map(({ length }) => length)],
    );
    assert.deepEqual(bytes.subarray(end), Buffer.concat(values.slice(1)));
  }
});

test('[W-15] the client reads the same values as a client without the subprotocol', async (t) => {
  const { open, client } = await filled(t);
  const plain = await (await connect(t, open)).call('kv.range', { prefix: 'ö/' });
  const { kvs } = await client.range({ prefix: 'ö/' });
  assert.deepEqual(
    kvs.map(({ wireValue }) => wireValue),
    plain.kvs.map(({ value }) => value),
  );
  for (const [at, value] of values.entries()) {
    assert.deepEqual(Buffer.from((await client.get(`ö/${at}`))?.valueBytes ?? []), value);
  }
});
