/** With the image's defaults or a password, no port gives access to data without credentials. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from '@lockstep/client';
import { TcpPeerNetwork } from '../../../server/src/io/tcp-peer-network.ts';
import {
  decodeFrame,
  encodeFrame,
  peerProtocolVersion,
} from '../../../server/src/member/peers/frame.ts';
import { freePorts } from '../../support/network/ports.ts';
import { lockstep, temporaryDirectory } from '../../support/processes/processes.ts';
import { planMembers, RealCluster } from '../../support/processes/real-cluster.ts';
import { Server } from '../../support/processes/server.ts';

const auth = { name: 'root', password: 'secret' };
const password = { ETCD_ROOT_PASSWORD: auth.password };

/** Returns a function that creates a container on one volume. Its "network" is loopback. */
async function openImage(t) {
  const [dataDir, address] = [temporaryDirectory(), `127.0.0.1:${await freePorts(1)}`];
  const defaults = {
    LOCKSTEP_DEFAULT_DATA_DIR: dataDir,
    LOCKSTEP_DEFAULT_LISTEN: address,
    LOCKSTEP_DEFAULT_PEER_LISTEN: '127.0.0.1:0',
    LOCKSTEP_WAL_SEGMENT_BYTES: '1048576',
  };
  const serve = async (variables, use) => {
    const server = new Server({
      name: 'a',
      address,
      args: ['serve'],
      variables: { ...defaults, ...variables },
    });
    t.after(() => server.kill());
    await server.run();
    await use?.();
    await server.stop();
  };
  const assertExits = async (variables) => {
    const { code, stderr } = await lockstep(['serve'], {
      variables: { ...defaults, ...variables },
    });
    assert.equal(code, 1);
    assert.match(stderr, /set ETCD_ROOT_PASSWORD\..* set LOCKSTEP_LISTEN=/);
  };
  const put = async (auth) => {
    await using client = new Client({ endpoints: address, auth });
    await client.put('a', '1');
  };
  return { address, serve, assertExits, put };
}

test('a container without a password exits, and a password or users in its data let it start', async (t) => {
  const { serve, assertExits, put } = await openImage(t);
  await assertExits({});
  await serve(password, () => put(auth));
  await serve({}, async () => {
    await put(auth);
    await assert.rejects(put(), { code: 'user_name_empty' });
  });
});

test('a container with open data needs a listen address, even if a password is set', async (t) => {
  const { address, serve, assertExits, put } = await openImage(t);
  await serve({ LOCKSTEP_LISTEN: address }, put);
  await assertExits(password);
});

test('a sole member with a password accepts no peer until one has been added', async (t) => {
  const [a, b] = await planMembers(2);
  const first = new RealCluster([
    { ...a, initialCluster: `a=${a.peerAddress}`, variables: password },
  ]);
  t.after(() => first.kill());
  await first.start();
  const { clusterId, memberId } = (await first.member(0).status()).header;
  const network = new TcpPeerNetwork({});
  t.after(() => network.close());
  const self = {
    ...{
      protocol: peerProtocolVersion,
      clusterId,
      initialCluster: '',
      memberId: '7',
      directoryId: 'x',
    },
    ...{ name: 'x', peerAddress: b.peerAddress, clientAddress: '', fresh: false },
    ...{ versions: { lowest: 1, highest: 7 }, clusterVersion: 7 },
  };
  const { promise: reply, resolve } = Promise.withResolvers();
  const link = network.dial(a.peerAddress, {
    opened: () => link.send(encodeFrame({ type: 'hello', to: memberId, self })),
    frame: (bytes) => resolve(decodeFrame(bytes)),
    drained: () => {},
    closed: () => resolve({}),
  });
  assert.match(String((await reply).sentence), /a is the only member of its cluster/);

  const login = ['--endpoints', a.clientAddress, '--user', 'root:secret'];
  const added = await lockstep(['member', 'add', 'b', '--peer-address', b.peerAddress, ...login]);
  assert.equal(added.code, 0, added.stderr);
  const second = new RealCluster([
    { ...b, flags: [...b.flags, '--initial-cluster-state', 'existing'] },
  ]);
  t.after(() => second.kill());
  await second.start();
  await using client = new Client({ endpoints: b.clientAddress, auth, learnEndpoints: false });
  await client.put('a', '1');
});
