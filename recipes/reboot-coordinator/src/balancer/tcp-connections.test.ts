import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, symlinkSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { FakeRoot } from '../../test/support/fake-root.ts';
import { connectionsTo, containerConnections } from './tcp-connections.ts';

test('the kernel lists a connection to a port, also of a service that no longer listens', {
  skip: process.platform !== 'linux' && 'the agent needs Linux',
}, async (t) => {
  const server = createServer().listen(0);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  assert.deepEqual(await connectionsTo([port]), []);
  const client = connect(port, '127.0.0.1');
  const [accepted] = await once(server, 'connection');
  t.after(() => [client.destroy(), accepted.destroy()]);
  server.close();
  assert.deepEqual(
    (await connectionsTo([port])).map(({ from }) => from),
    ['127.0.0.1'],
  );
});

test('a connection counts while data is on its way, and so does one from a balancer to a container, but none to another port', async (t) => {
  const root = new FakeRoot(t);
  const table = (...rows: string[]) =>
    rows.map((row, at) => `   ${at}: ${row} 00000000\n`).join('');
  const [balancer, other] = ['0100000A', '0900000A'];
  root.write(
    'self/net/tcp',
    table(
      `0101000A:1F90 ${other}:A001 04`,
      `0101000A:1F90 ${other}:A002 06`,
      '00000000:1000 00000000:0000 0A',
      `0101000A:1000 ${balancer}:A007 01`,
    ),
  );
  root.write(
    '7/net/tcp',
    table(
      '00000000:0050 00000000:0000 0A',
      `020011AC:0050 ${balancer}:A003 01`,
      `020011AC:0050 ${other}:A004 01`,
      `020011AC:A005 ${balancer}:1538 01`,
    ),
  );
  for (const name of ['self', '7']) {
    mkdirSync(join(root.path, name, 'ns'));
    symlinkSync(`net:[${name}]`, join(root.path, name, 'ns/net'));
  }
  const found = [
    ...(await connectionsTo([8080], root.path)),
    ...(await containerConnections(['10.0.0.1'], root.path)),
  ];
  assert.deepEqual(
    found.map(({ from, port }) => `${from} to ${port}`),
    ['10.0.0.9 to 8080', '10.0.0.1 to 80'],
  );
});
