import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { encodeFrame, type HandshakeInfo } from '../../../server/src/member/peers/frame.ts';
import { type Callers, Network } from '../../support/network/network.ts';

test('link faults add up in each direction until they are reverted', () => {
  const network = new Network();
  const undoHold = network.addFaults({ from: 'a', to: 'b', isHeld: true });
  const undoDelay = network.addFaults({ to: 'b', delayMs: 5 }, { from: 'a', delayMs: 7 });
  assert.deepEqual(network.state('a', 'b'), { isHeld: true, delayMs: 12 });
  assert.deepEqual(network.state('b', 'a'), { isHeld: false, delayMs: 0 });
  assert.deepEqual(network.state('c', 'b'), { isHeld: false, delayMs: 5 });
  undoHold();
  assert.deepEqual(network.state('a', 'b'), { isHeld: false, delayMs: 12 });
  undoDelay();
  assert.deepEqual(network.state('a', 'b'), { isHeld: false, delayMs: 0 });
});

test('a one-way partition holds back one direction until the partition is removed', async (t) => {
  const network = new Network();
  const { near, far } = await connected(t, network, 'a', 'clients');
  const undo = network.addFaults({ from: 'clients', to: 'a', isHeld: true });
  near.write('asked');
  await passes(near, far);
  assert.equal(far.bytesRead, 0, 'the partitioned direction passes no bytes');
  undo();
  assert.equal(await textOf(far), 'asked');
});

test('a proxy of a peer port identifies the calling member by its first frame, even if the frame arrives in parts', async (t) => {
  const network = new Network();
  const { near, far } = await connected(t, network, 'b', 'members');
  const undo = network.addFaults({ from: 'a', to: 'b', isHeld: true });
  const frame = framed(encodeFrame({ type: 'hello', to: 'b', self: introduction('a') }));
  near.write(frame.subarray(0, 5));
  near.write(frame.subarray(5));
  await passes(near, far);
  assert.equal(far.bytesRead, 0, 'the frame of a is held back');
  undo();
  const [first] = await once(far, 'data');
  assert.deepEqual(Buffer.from(first), frame);
});

async function connected(
  t: TestContext,
  network: Network,
  name: string,
  callers: Callers,
): Promise<{ readonly near: Socket; readonly far: Socket }> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const proxy = await network.add(
    name,
    `127.0.0.1:${(server.address() as AddressInfo).port}`,
    callers,
  );
  const port = Number(proxy.split(':')[1]);
  const near = connect(port, '127.0.0.1');
  const [far] = (await once(server, 'connection')) as [Socket];
  t.after(() => {
    near.destroy();
    far.destroy();
    network.close();
    server.close();
  });
  return { near, far };
}

/**
 * Sends enough messages in the open direction that bytes in the other direction would have arrived
 * as well.
 */
async function passes(near: Socket, far: Socket): Promise<void> {
  for (let count = 0; count < 20; count++) {
    far.write(`message ${count}`);
    assert.equal(await textOf(near), `message ${count}`);
  }
}

async function textOf(socket: Socket): Promise<string> {
  const [bytes] = await once(socket, 'data');
  return String(bytes);
}

function framed(payload: Uint8Array): Buffer {
  const prefix = Buffer.alloc(8);
  prefix.writeUInt32LE(payload.length);
  return Buffer.concat([prefix, payload]);
}

function introduction(name: string): HandshakeInfo {
  return {
    protocol: 1,
    clusterId: '1',
    initialCluster: '',
    memberId: '2',
    directoryId: '3',
    name,
    peerAddress: '',
    clientAddress: '',
    fresh: false,
    versions: { lowest: 1, highest: 1 },
    clusterVersion: 1,
  };
}
