/** With the image's defaults or a password, no port gives access to data without credentials. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from '@lockstep/client';
import { freePorts } from '../../support/network/ports.ts';
import { lockstep, temporaryDirectory } from '../../support/processes/processes.ts';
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
    await use?.(server);
    await server.stop();
  };
  const assertExits = async (
    variables,
    why = /set ETCD_ROOT_PASSWORD\..* set LOCKSTEP_LISTEN=/,
  ) => {
    const { code, stderr } = await lockstep(['serve'], {
      variables: { ...defaults, ...variables },
    });
    assert.equal(code, 1);
    assert.match(stderr, why);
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
  await serve({ LOCKSTEP_LISTEN: address }, () => put());
  await assertExits(password);
});

test("a single container's peer port is on loopback", async (t) => {
  const { serve, address } = await openImage(t);
  const peers = { LOCKSTEP_DEFAULT_PEER_LISTEN: `0.0.0.0:${await freePorts(1)}` };
  // The second start has its password only in its data.
  for (const variables of [password, {}, { ...password, LOCKSTEP_LISTEN: address }]) {
    await serve({ ...peers, ...variables }, async (server) => {
      assert.match(server.program.stdout, /and peers on 127\.0\.0\.1:/);
      const add = ['member', 'add', 'b', '--peer-address', '127.0.0.1:1', '--user', 'root:secret'];
      const { stderr } = await lockstep([...add, '--endpoints', address]);
      assert.match(stderr, /its peer port is bound to loopback\. Restart it with --peer-listen/);
    });
  }
});

test('a container with peers needs a peer setting, which outlasts a rollback of its volume', async (t) => {
  const { serve, assertExits, address } = await openImage(t);
  const port = await freePorts(1);
  const image = { ...password, LOCKSTEP_DEFAULT_PEER_LISTEN: `0.0.0.0:${port}` };
  const configured = { ...image, LOCKSTEP_PEER_ADVERTISE: `http://127.0.0.1:${port}` };
  await serve(configured, async () => {
    const add = ['member', 'add', 'b', '--peer-address', '127.0.0.1:1', '--learner'];
    const { code, stderr } = await lockstep([
      ...add,
      '--user',
      'root:secret',
      '--endpoints',
      address,
    ]);
    assert.equal(code, 0, stderr);
  });
  await assertExits(image, /has had peers but has no peer settings; set LOCKSTEP_PEER_ADVERTISE/);
  await serve(configured);
});
