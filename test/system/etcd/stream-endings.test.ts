/** What etcd's real clients do when a member or gateway ends their watches and lease renewals. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Client } from '@lockstep/client';
import { RequestError } from '@lockstep/client/protocol';
import { Etcd3 } from 'etcd3';
import { MemberService } from '../../../server/src/service/member-service.ts';
import { noEtcd } from '../../support/etcd/etcd-process.ts';
import { startGateways } from '../../support/gateways/gateways.ts';
import { openApis } from '../../support/members/apis.ts';
import { FakeCredentials } from '../../support/members/fake-credentials.ts';
import { TestStore } from '../../support/members/test-store.ts';
import { Program, until } from '../../support/processes/processes.ts';
import { startBehindNetwork } from '../../support/processes/real-cluster.ts';
import { noEtcdctl } from './etcdctl/suite.ts';

const python = '/usr/bin/python3';
const noPython =
  spawnSync(python, ['-c', 'import etcd3']).status !== 0 && "install Debian's python3-etcd3";

function start(t, executable, args) {
  const program = new Program(args, { executable });
  t.after(() => program.kill('SIGKILL'));
  return program;
}

/** `etcdctl watch` requires a leader. The watches of `lock` and `elect` don't. */
function etcdctl(t, address, ...args) {
  return start(t, 'etcdctl', ['--endpoints', address, '--dial-timeout=10s', ...args]);
}

async function pythonWatch(t, address) {
  const script = fileURLToPath(new URL('clients/grpc-watch.py', import.meta.url));
  const program = start(t, python, [script, address]);
  await program.said(/watching/);
  return program;
}

/** Starts a watch with npm's etcd3, and returns the values and errors that it receives. */
function etcd3Watch(t, address, options = {}) {
  const client = new Etcd3({ hosts: address, ...options });
  const watcher = client.watch().key('color').watcher();
  const received = [];
  watcher.on('put', ({ value }) => received.push(String(value)));
  watcher.on('error', (error) => received.push(error.message));
  t.after(() => {
    // An open watcher would keep reconnecting after its client is closed.
    client.watchManager.watchers.length = 0;
    client.close();
  });
  return received;
}

/** Returns a member whose status the test controls. */
async function openMember(t) {
  const state = { laterMs: 0 };
  const store = new TestStore();
  const wallMs = () => Date.now() + state.laterMs;
  const credentials = new FakeCredentials();
  const service = new MemberService({ store, version: '1.2.3', credentials, wallMs });
  const { apis } = await openApis(t, { service, limits: { heartbeatMs: 40 } });
  const client = new Client({ endpoints: apis.address, learnEndpoints: false });
  t.after(() => client.close());
  const status = store.status.bind(store);
  store.status = () => ({ ...status(), ...state });
  const watched = (count) => until(`there are ${count} watches`, () => store.watchers === count);
  return { address: apis.address, store, service, client, state, watched };
}

/** Starts a lock waiter and a candidate, each behind a key in `queue/`. */
async function queueUp(t, address, client) {
  for (const name of ['lock', 'election']) await client.put(`queue/${name}/first`, '');
  const waiters = [
    etcdctl(t, address, 'lock', 'queue/lock', '--ttl=60'),
    etcdctl(t, address, 'elect', 'queue/election', 'candidate'),
  ];
  return async () => {
    for (const name of ['lock', 'election']) await client.delete(`queue/${name}/first`);
    for (const waiter of waiters) await waiter.said(/^queue\/\w+\/[\da-f]+$/m);
  };
}

describe("streams of etcd's clients", { skip: noEtcdctl || noPython }, () => {
  test('survive a catch-up', async (t) => {
    const { address, store, client, state, watched } = await openMember(t);
    const release = await queueUp(t, address, client);
    const [go, node] = [etcdctl(t, address, 'watch', 'color'), etcd3Watch(t, address)];
    const py = await pythonWatch(t, address);
    await watched(5);
    state.isRecovering = true;
    // Only Python's watch stays, because that client wouldn't resume it.
    await watched(1);
    state.isRecovering = false;
    await watched(5);
    await client.put('color', 'blue');
    await Promise.all([go.said(/blue/), py.said(/blue/), release()]);
    await until('etcd3 has the change', () => node.length > 0);
    assert.deepEqual([node, store.watchers], [['blue'], 3]);
  });

  test('stay through a catch-up if their token has expired', async (t) => {
    const { address, store, service, state, watched } = await openMember(t);
    await service.enableAuthIfNew('secret');
    const auth = { username: 'root', password: 'secret' };
    const expired = etcd3Watch(t, address, { auth });
    await watched(1);
    state.laterMs = 600_000;
    const valid = etcd3Watch(t, address, { auth });
    await watched(2);
    state.isRecovering = true;
    await watched(1);
    state.isRecovering = false;
    await watched(2);
    await etcdctl(t, address, '--user=root:secret', 'put', 'color', 'blue').ended();
    await until('both have the change', () => expired.length + valid.length === 2);
    assert.deepEqual([expired, valid, store.watchers], [['blue'], ['blue'], 2]);
  });

  test('that require a leader survive while their member is behind, and end without one', async (t) => {
    const { address, store, client, state, watched } = await openMember(t);
    const go = etcdctl(t, address, 'watch', 'color');
    await watched(1);
    let rejections = 0;
    const status = store.status;
    store.status = () => ({ ...status(), mayMissChanges: rejections++ < 20 });
    store.endWatches('no_leader');
    await watched(1);
    await client.put('color', 'blue');
    await go.said(/blue/);
    state.leaderId = undefined;
    store.endWatches('no_leader');
    await go.ended();
    assert.match(go.stderr, /etcdserver: no leader/);
  });

  for (const code of ['corrupt', 'no_leader']) {
    test(`are resumed although their member first rejects them with ${code}`, async (t) => {
      const { address, store, client, watched } = await openMember(t);
      const release = await queueUp(t, address, client);
      const [go, node] = [etcdctl(t, address, 'watch', 'color'), etcd3Watch(t, address)];
      await watched(4);
      const open = store.openWatchStream.bind(store);
      let rejections = 0;
      store.openWatchStream = (sink) => {
        const stream = open(sink);
        if (rejections++ < 8)
          stream.create = () => {
            throw new RequestError(code);
          };
        return stream;
      };
      store.endWatches('corrupt');
      await watched(4);
      await client.put('color', 'blue');
      await Promise.all([go.said(/blue/), release()]);
      await until('etcd3 has the change', () => node.length > 0);
      assert.deepEqual(node, ['blue']);
    });
  }

  for (const code of ['no_leader', 'timeout', 'too_many_requests']) {
    test(`keep a lease alive after a renewal has failed with ${code}`, async (t) => {
      const { address, store, client } = await openMember(t);
      const { id } = await client.leases.grant({ ttl: 60 });
      const { calls } = store;
      store.failure = new RequestError(code);
      const go = etcdctl(t, address, 'lease', 'keep-alive', BigInt(id).toString(16));
      await until('a renewal has failed', () => store.calls > calls);
      store.failure = undefined;
      store.tick();
      await go.said(/keepalived with TTL\(60\)/);
    });
  }

  test('survive a snapshot after a partition of real members', async (t) => {
    const cluster = await startBehindNetwork(t, ['--log-bytes-kept', '1048576']);
    const { leader } = await cluster.leader();
    const [member] = cluster.others(leader);
    const { name, address, program } = member;
    await using client = new Client({ endpoints: leader.address, learnEndpoints: false });
    const release = await queueUp(t, address, client);
    const node = etcd3Watch(t, address);
    const py = await pythonWatch(t, address);
    await until('all clients are watching', async () => (await member.status()).watchers === 4);
    const heal = cluster.network.addFaults({ to: name, isHeld: true });
    await leader.program.said(/peer_down/);
    for (let n = 0; n < 16; n++) await client.put(`large/${n}`, 'x'.repeat(1_000_000));
    // The proxy forwards 1 MiB per delay.
    const speedUp = cluster.network.addFaults({ from: leader.name, to: name, delayMs: 400 });
    heal();
    await until('the streams have ended', async () => (await member.status()).watchers === 1);
    speedUp();
    await program.said(/snapshot_installed/);
    await client.put('color', 'blue');
    await Promise.all([py.said(/blue/), release()]);
    await until('etcd3 has the change', () => node.length > 0);
    assert.deepEqual(node, ['blue']);
  });

  test('can start on a gateway while its etcd is down', { skip: noEtcd }, async (t) => {
    const deployment = await startGateways(t, { gateways: 1 });
    const [etcd, [address]] = [deployment.member(0), deployment.endpoints];
    await etcd.kill();
    const node = etcd3Watch(t, address);
    await etcdctl(t, address, 'watch', 'color').said(/etcdserver: no leader/);
    await etcd.run();
    await using client = new Client({ endpoints: address });
    await until('etcd3 has a change', async () => {
      await client.put('color', 'blue');
      return node.length > 0;
    });
    assert.equal(node[0], 'blue');
  });
});
