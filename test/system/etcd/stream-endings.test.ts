/** What etcd's real clients do when a member or gateway ends their watches and lease renewals. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Client } from '@lockstep/client';
import { RequestError } from '@lockstep/client/internal/protocol';
import { Etcd3 } from 'etcd3';
import { Auth, KV, Lease } from '../../../server/src/etcd/gen/rpc_pb.ts';
import { noEtcd } from '../../support/etcd/etcd-process.ts';
import { GrpcClient } from '../../support/etcd/grpc-client.ts';
import { startGateways } from '../../support/gateways/gateways.ts';
import { openApis } from '../../support/members/apis.ts';
import { enforcePermissions } from '../../support/members/secured-apis.ts';
import { Program, until } from '../../support/processes/processes.ts';
import { startBehindNetwork } from '../../support/processes/real-cluster.ts';
import { noEtcdctl } from './etcdctl/suite.ts';

const root = { name: 'root', password: 'root' };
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
function etcd3Watch(t, address) {
  const client = new Etcd3({ hosts: address });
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
async function openMember(t, auth) {
  const { apis, store } = await openApis(t, { limits: { heartbeatMs: 40 } });
  if (auth !== undefined) enforcePermissions(store);
  const state = {};
  const client = new Client({ endpoints: apis.address, learnEndpoints: false, auth });
  t.after(() => client.close());
  const status = store.status.bind(store);
  store.status = () => ({ ...status(), ...state });
  const watched = (count) => until(`there are ${count} watches`, () => store.watchers === count);
  return { address: apis.address, store, client, state, watched };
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
  test('survive a catch-up, even if their revision was compacted', async (t) => {
    const { address, store, client, state, watched } = await openMember(t);
    const release = await queueUp(t, address, client);
    const [node, py] = [etcd3Watch(t, address), await pythonWatch(t, address)];
    await watched(4);
    for (const value of ['1', '2', '3']) await client.put('other', value);
    await etcdctl(t, address, 'compact', String(store.revision)).said(/compacted/);
    const observer = new GrpcClient(address);
    t.after(() => observer.close());
    const renewals = observer.open(Lease.method.leaseKeepAlive, () => {});
    await observer.call(KV.method.range, { key: Buffer.from('a') });
    state.isRecovering = true;
    await renewals.done;
    state.isRecovering = false;
    await client.put('color', 'blue');
    await Promise.all([py.said(/blue/), release()]);
    await until('etcd3 has the change', () => node.length > 0);
    assert.deepEqual(node, ['blue']);
  });

  for (const [when, fault] of Object.entries({
    'has no leader': { leaderId: undefined },
    "can't reach its leader": { unhealthy: 'no_quorum' },
  })) {
    test(`that require a leader survive a catch-up, but end if their member ${when}`, async (t) => {
      const { address, store, client, state, watched } = await openMember(t);
      const go = etcdctl(t, address, 'watch', 'color');
      await watched(1);
      let rejections = 0;
      const { status } = store;
      store.status = () => ({ ...status(), mayMissChanges: rejections++ < 20 });
      state.unhealthy = 'catching_up';
      store.endWatches('no_leader');
      await watched(1);
      await client.put('color', 'blue');
      await go.said(/blue/);
      Object.assign(state, fault);
      store.endWatches('no_leader');
      await go.ended();
      assert.match(go.stderr, /etcdserver: no leader/);
    });
  }

  test('that require a leader survive a catch-up with a password too', async (t) => {
    const { address, store, client, state, watched } = await openMember(t, root);
    const go = etcdctl(t, address, '--user=root:root', 'watch', 'color');
    await watched(1);
    let rejections = 0;
    const { status } = store;
    store.status = () => ({ ...status(), mayMissChanges: rejections++ < 20 });
    state.unhealthy = 'catching_up';
    store.endWatches('no_leader');
    await watched(1);
    await client.put('color', 'blue');
    await go.said(/blue/);
  });

  test('are resumed although their next member rejects them at first', async (t) => {
    const { address, store, client, watched } = await openMember(t);
    const release = await queueUp(t, address, client);
    const node = etcd3Watch(t, address);
    await watched(3);
    const open = store.openWatchStream.bind(store);
    let rejections = 0;
    store.openWatchStream = (sink) => {
      const stream = open(sink);
      if (rejections++ < 6)
        stream.create = () => {
          throw new RequestError('no_leader');
        };
      return stream;
    };
    store.endWatches('server_stopped');
    await watched(3);
    await client.put('color', 'blue');
    await release();
    await until('etcd3 has the change', () => node.length > 0);
    assert.deepEqual(node, ['blue']);
  });

  test('report a corrupt member instead of retrying forever', async (t) => {
    const { address, store, watched } = await openMember(t);
    const go = etcdctl(t, address, 'watch', 'color');
    await watched(1);
    store.endWatches('corrupt');
    await go.ended();
    assert.match(go.stderr, /corrupt cluster/);
  });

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
    const isTurnedAway = async () => {
      const args = ['--endpoints', address, '--command-timeout=300ms', 'endpoint', 'status'];
      const isBehind = (await member.status()).unhealthy === 'catching_up';
      return isBehind && (await start(t, 'etcdctl', args).ended()).code !== 0;
    };
    await until('the member turns new clients away', isTurnedAway);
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

describe('a login that fails for now gets a status that the Go client retries', () => {
  const retried = [14, 'cannot log in right now'];
  async function statusOf(t, address, request = root, metadata = { hasleader: 'true' }) {
    const client = new GrpcClient(address);
    t.after(() => client.close());
    const { code, message } = await client.call(Auth.method.authenticate, request, metadata);
    return [code, message.replace(/: etcdserver.*/, '')];
  }

  test('on a member that is catching up, unlike one without a leader', async (t) => {
    const { address, state } = await openMember(t, root);
    Object.assign(state, { mayMissChanges: true, unhealthy: 'catching_up' });
    assert.deepEqual(await statusOf(t, address), retried);
    state.leaderId = undefined;
    assert.deepEqual(await statusOf(t, address), [14, 'etcdserver: no leader']);
  });

  test('if too many other passwords are waiting, or the member stops', async (t) => {
    const { apis, store, credentials } = await openApis(t);
    enforcePermissions(store);
    credentials.hold();
    const logins = Array.from({ length: 66 }, (_, at) =>
      statusOf(t, apis.address, { name: 'root', password: `${at}` }),
    );
    assert.deepEqual(await Promise.race(logins), retried);
    await apis.stop();
    for (const status of await Promise.all(logins)) assert.deepEqual(status, retried);
  });
});
