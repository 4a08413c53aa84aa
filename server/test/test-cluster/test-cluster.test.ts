import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  AmbiguousError,
  type Client,
  type LockstepError,
  Members,
  type Watch,
  type WatchEvent,
} from '@lockstep/client';
import { ConfigError } from '@lockstep/server';
import {
  createTestCluster,
  type TestCluster,
  type TestClusterOptions,
  type TestMember,
} from '@lockstep/server/testing';

async function start(t: TestContext, options: TestClusterOptions = {}): Promise<TestCluster> {
  const cluster = await createTestCluster(options);
  t.after(() => cluster.close());
  return cluster;
}

function leaderOf(cluster: TestCluster): TestMember {
  const { leader } = cluster;
  assert.ok(leader !== undefined, 'there is a leader');
  return leader;
}

function clientOf(cluster: TestCluster, member: TestMember): Client {
  return cluster.client({ endpoints: member.address, learnEndpoints: false });
}

function eventsOf(watch: Watch): AsyncIterator<WatchEvent> {
  return watch[Symbol.asyncIterator]();
}

async function next(events: AsyncIterator<WatchEvent>): Promise<string> {
  const { value, done } = await events.next();
  assert.ok(!done, 'the watch continues');
  return `${value.type} ${value.kv.key}`;
}

test('calls and watches complete without advancing the virtual clock', async (t) => {
  const cluster = await start(t);
  const { now } = cluster;
  const client = cluster.client();
  const events = eventsOf(client.watch({ prefix: '' }));
  assert.equal((await client.put('a', '1')).header.revision, 2);
  assert.equal((await client.get('a'))?.value, '1');
  assert.equal(await next(events), 'put a');
  const { kvs } = await client.range({ prefix: '' });
  assert.deepEqual(
    kvs.map(({ key }) => key),
    ['a'],
  );
  assert.equal(cluster.now, now);
});

test('a cluster starts with a leader, and its member list has all client addresses', async (t) => {
  for (const members of [1, 3, 5]) {
    const cluster = await start(t, { members });
    assert.equal(cluster.members.length, members);
    const known = await new Members(cluster.client()).list({ serializable: true });
    const addresses = known.map(({ clientAddress }) => clientAddress).sort();
    assert.deepEqual(addresses, [...cluster.endpoints]);
    for (const { leaderName } of cluster.members) assert.equal(leaderName, cluster.leader?.name);
  }
});

test('the cluster elects a new leader after the old leader was killed, and loses no write', async (t) => {
  const cluster = await start(t);
  const client = cluster.client();
  await client.put('a', '1');
  const first = leaderOf(cluster);
  first.kill();
  assert.equal(first.isUp, false);
  assert.equal(cluster.leader, undefined);
  await cluster.advance(5_000);
  assert.notEqual(leaderOf(cluster).name, first.name);
  assert.equal((await cluster.advanceUntil(client.get('a')))?.value, '1');
  await cluster.advanceUntil(client.put('a', '2'));
  first.restart();
  await cluster.advanceUntil(() => first.leaderName === cluster.leader?.name);
  const [here, there] = [clientOf(cluster, first), clientOf(cluster, leaderOf(cluster))];
  assert.equal((await here.get('a'))?.value, '2');
  assert.equal((await there.get('a'))?.value, '2');
});

test('a minority acknowledges no write, and catches up when the partition heals', async (t) => {
  const cluster = await start(t);
  const old = leaderOf(cluster);
  const minority = clientOf(cluster, old);
  await minority.put('a', '1');
  cluster.partition(old.name);
  const write = assert.rejects(minority.put('a', 'minority'), AmbiguousError);
  await cluster.advance(10_000);
  await write;
  const majority = clientOf(cluster, leaderOf(cluster));
  assert.notEqual(leaderOf(cluster).name, old.name);
  await majority.put('a', 'majority');
  assert.ok(old.revision < leaderOf(cluster).revision);
  cluster.heal();
  await cluster.advanceUntil(() => old.revision === leaderOf(cluster).revision);
  assert.equal((await minority.get('a'))?.value, 'majority');
});

test('a watch in a minority moves to the majority and misses no event', async (t) => {
  const cluster = await start(t);
  const old = leaderOf(cluster);
  const endpoints = [old.address, ...cluster.endpoints.filter((one) => one !== old.address)];
  const watcher = cluster.client({ endpoints });
  const watch = watcher.watch({ prefix: '' });
  await watch.ready();
  assert.equal(watcher.endpoint, old.address);
  cluster.partition(old.name);
  await cluster.advance(5_000);
  const writer = clientOf(cluster, leaderOf(cluster));
  await writer.put('seen', 'by the majority');
  const event = next(eventsOf(watch));
  assert.equal(await cluster.advanceUntil(event), 'put seen');
  assert.notEqual(watcher.endpoint, old.address);
});

test('a paused leader is replaced, and becomes a follower when it resumes', async (t) => {
  const cluster = await start(t);
  const old = leaderOf(cluster);
  old.pause();
  await cluster.advance(5_000);
  const { name } = leaderOf(cluster);
  assert.notEqual(name, old.name);
  old.resume();
  await cluster.advance(1_000);
  assert.equal(old.isLeader, false);
  assert.equal(old.leaderName, name);
});

test('a write runs once when its reply is lost and the client retries', async (t) => {
  const cluster = await start(t);
  const client = cluster.client();
  await client.put('a', '1');
  const dropped = cluster.dropReplies(1);
  const { header, prevKv } = await cluster.advanceUntil(client.put('a', '2', { prevKv: true }));
  assert.equal(dropped.count, 1);
  assert.deepEqual([header.revision, prevKv?.value], [3, '1']);
  assert.equal((await client.get('a'))?.version, 2);
});

test('dropReplies drops the reply of a write that took effect', async (t) => {
  const cluster = await start(t);
  const client = cluster.client({ exactlyOnce: false });
  await client.put('warm', '1');
  const dropped = cluster.dropReplies(
    ({ method, params }) => method === 'kv.put' && JSON.stringify(params).includes('"a"'),
  );
  await assert.rejects(client.put('a', '1'), AmbiguousError);
  assert.equal(dropped.count, 1);
  dropped.stop();
  await cluster.advanceUntil(client.put('b', '1'));
  assert.equal((await client.get('a'))?.value, '1');
});

test('a lease expires after its TTL, not before', async (t) => {
  const cluster = await start(t);
  const client = cluster.client();
  const { id } = await client.leases.grant({ ttl: 10 });
  await client.put('mine', '1', { lease: id });
  const events = eventsOf(client.watch({ key: 'mine' }));
  await cluster.advance(9_000);
  assert.equal(await client.leases.keepAlive(id), 10);
  await cluster.advance(9_900);
  assert.equal((await client.get('mine'))?.value, '1');
  await cluster.advance(1_500);
  assert.equal(await client.get('mine'), undefined);
  assert.equal(await next(events), 'delete mine');
});

test('client timers and member ticks run in chronological order', async (t) => {
  const cluster = await start(t);
  const client = cluster.client();
  const { id } = await client.leases.grant({ ttl: 3 });
  const begin = cluster.now;
  const renewals: number[] = [];
  const keep = async (): Promise<void> => {
    for (let round = 0; round < 20; round++) {
      await new Promise<void>((resolve) => cluster.clock.after(1_000, resolve));
      await client.leases.keepAlive(id);
      renewals.push(cluster.now - begin);
    }
  };
  const kept = keep();
  await cluster.advance(20_000);
  await kept;
  assert.deepEqual(
    renewals,
    Array.from({ length: 20 }, (_, round) => 1_000 * (round + 1)),
  );
  assert.ok((await client.leases.timeToLive(id)) !== undefined);
  await cluster.advance(4_000);
  assert.equal(await client.leases.timeToLive(id), undefined);
});

test('a client that gets no heartbeats connects to another member, in virtual time', async (t) => {
  const cluster = await start(t);
  const client = cluster.client();
  await client.get('a');
  const first = client.endpoint;
  const member = cluster.members.find(({ address }) => address === first);
  cluster.cutClients(member?.name);
  await cluster.advance(4_000);
  assert.equal(client.endpoint, first);
  await cluster.advance(10_000);
  assert.notEqual(client.endpoint, first);
  assert.equal(client.isConnected, true);
});

test('clients that were refused reconnect after restoreClients()', async (t) => {
  const cluster = await start(t);
  const client = cluster.client();
  await client.put('a', '1');
  cluster.cutClients('all', 'refused');
  const refused = assert.rejects(
    client.get('a'),
    (error: LockstepError) =>
      error.code === 'unavailable' && /connection refused/.test(error.message),
  );
  await cluster.advance(60_000);
  await refused;
  cluster.restoreClients();
  const found = await cluster.advanceUntil(client.get('a', { timeoutMs: 30_000 }));
  assert.equal(found?.value, '1');
});

test('a request that was sent during a short network outage arrives afterwards', async (t) => {
  const cluster = await start(t);
  const client = cluster.client();
  await client.get('a');
  cluster.cutClients();
  const put = client.put('a', '1');
  await cluster.advance(1_000);
  assert.equal(Math.max(...cluster.members.map(({ revision }) => revision)), 1);
  cluster.restoreClients();
  assert.equal((await put).header.revision, 2);
});

test('a member sends a heartbeat on connect and every two virtual seconds', async (t) => {
  const cluster = await start(t, { members: 1 });
  const { dial } = cluster.clientOptions();
  const beats: number[] = [];
  const begin = cluster.now;
  const connection = dial(`ws://${cluster.endpoints[0]}/v1/ws`, {
    opened: () => {},
    alive: () => {},
    closed: () => {},
    frame: (text) => {
      if (text.includes('"heartbeat"')) beats.push(cluster.now - begin);
    },
  });
  await cluster.advance(20_000);
  connection.close();
  const [greeting, ...others] = beats;
  assert.equal(greeting, 0);
  assert.ok(others.length >= 9, others.join());
  for (const [at, beat] of others.slice(1).entries()) assert.equal(beat - (others[at] ?? 0), 2_000);
});

test('a stopping leader transfers its leadership, so that the next write does not wait for an election', async (t) => {
  const cluster = await start(t);
  const client = cluster.client();
  await client.put('a', '1');
  const old = leaderOf(cluster);
  const before = cluster.now;
  await cluster.stop(old.name);
  assert.equal(old.isUp, false);
  assert.notEqual(leaderOf(cluster).name, old.name);
  await cluster.advanceUntil(client.put('a', '2'));
  assert.ok(cluster.now - before < 1_000, `${cluster.now - before} ms`);
});

test('a stopping leader chooses another successor if the first one crashes', async (t) => {
  for (let at = 0; at < 4; at++) {
    const cluster = await start(t, { members: 5 });
    const old = leaderOf(cluster);
    const before = cluster.now;
    cluster.kill(cluster.members.filter((member) => member !== old)[at].name);
    await cluster.stop(old.name);
    assert.notEqual(leaderOf(cluster).name, old.name);
    assert.ok(cluster.now - before < 1_000, `${cluster.now - before} ms`);
  }
});

test('a member that has just restarted loses no call while it connects to the leader', async (t) => {
  const cluster = await start(t, { networkDelayMs: 5 });
  const follower = cluster.members.find((member) => member !== leaderOf(cluster));
  for (let ms = 0; ms < 100; ms += 10) {
    await cluster.stop(follower.name);
    await cluster.advance(ms);
    await cluster.restart(follower.name);
    const before = cluster.now;
    const client = clientOf(cluster, follower);
    await cluster.advanceUntil(Promise.all([client.put('a', '1'), client.get('a')]));
    assert.ok(cluster.now - before < 500, `${cluster.now - before} ms`);
  }
});

test('stop() times out when a client does not read, and refuses a paused member', async (t) => {
  const cluster = await start(t);
  const [first, second] = cluster.members;
  assert.ok(first !== undefined && second !== undefined);
  await clientOf(cluster, first).get('a');
  cluster.cutClients(first.name);
  const before = cluster.now;
  await cluster.stop(first.name);
  assert.equal(cluster.now - before, 5_000);
  second.pause();
  await assert.rejects(cluster.stop(second.name), /"b" is paused and cannot be stopped/);
});

test('jumpWallClock changes the wall clock, not the virtual time', async (t) => {
  const cluster = await start(t, { wallMs: 1_000_000 });
  const { now } = cluster;
  assert.equal(cluster.clock.wall(), 1_000_000 + now);
  cluster.jumpWallClock(-3_600_000);
  assert.equal(cluster.clock.wall(), 1_000_000 + now - 3_600_000);
  assert.equal(cluster.clock.now(), now);
});

test('network and disk delays take virtual time', async (t) => {
  const cluster = await start(t, { networkDelayMs: 20, diskDelayMs: 5 });
  const client = cluster.client();
  await cluster.advanceUntil(client.put('warm', '1'));
  const before = cluster.now;
  await cluster.advanceUntil(client.put('a', '1'));
  // One round trip between client and member, and at least one between members.
  assert.ok(cluster.now - before >= 40, `${cluster.now - before} ms`);
});

test('equal seeds give equal traces, and different seeds give different traces', async () => {
  const run = async (seed: number): Promise<string> => {
    const lines: string[] = [];
    const cluster = await createTestCluster({ seed, trace: (line) => lines.push(line) });
    const [writer, other] = [cluster.client(), cluster.client()];
    const watch = other.watch({ prefix: '' });
    await watch.ready();
    for (let round = 0; round < 5; round++) {
      await cluster.advanceUntil(
        Promise.all([writer.put(`k${round}`, 'v'), other.put('shared', `${round}`)]),
      );
      cluster.leader?.kill();
      await cluster.advance(3_000);
      for (const { name, isUp } of cluster.members) if (!isUp) cluster.restart(name);
      await cluster.advance(2_000);
    }
    await cluster.close();
    return lines.join('\n');
  };
  const [one, again, different] = [await run(7), await run(7), await run(8)];
  assert.ok(one.length > 10_000, `${one.length} characters`);
  assert.equal(again, one);
  assert.notEqual(different, one);
});

test('ten virtual minutes of an idle cluster take seconds', async (t) => {
  const cluster = await start(t);
  const begin = process.cpuUsage();
  await cluster.advance(600_000);
  const tookMs = process.cpuUsage(begin).user / 1000;
  assert.ok(tookMs < 10_000, `${Math.round(tookMs)} ms`);
});

test('invalid options and member names are refused with a reason', async (t) => {
  const refused = async (options: object, expected: RegExp): Promise<void> => {
    await assert.rejects(createTestCluster(options), (error: Error) => {
      assert.ok(error instanceof ConfigError);
      assert.match(error.message, expected);
      return true;
    });
  };
  await refused({ members: 6 }, /members must be a whole number from 1 to 5 \(got 6\)/);
  await refused({ seed: 0.5 }, /seed must be a whole number/);
  await refused({ member: 3 }, /unknown option "member"; valid options are members, seed/);
  await refused({ settings: { electionMs: 10 } }, /electionMs must be a whole number from 50/);
  await refused({ settings: { electonMs: 10 } }, /did you mean "electionMs"/);
  const cluster = await start(t, { members: 2 });
  assert.throws(() => cluster.kill('z'), /unknown member "z"; use one of a, b/);
  assert.throws(() => cluster.partition('a', ['b', 'a']), /"a" appears in more than one group/);
  await assert.rejects(
    cluster.advance(-1),
    /advance\(-1\): the duration must be a non-negative number of milliseconds/,
  );
  await assert.rejects(
    cluster.advanceUntil(() => false, 500),
    /within 500 ms of virtual time/,
  );
  await cluster.close();
  assert.throws(() => cluster.client(), /the cluster is closed/);
  await assert.rejects(cluster.advance(1), /the cluster is closed/);
});

test('advance() fails with a reason when a loop never waits for the clock', async (t) => {
  const cluster = await createTestCluster({ members: 1, seed: 3 });
  t.after(() => cluster.close());
  const client = cluster.client();
  const working = (async () => {
    for (;;) await client.put('a', '1');
  })();
  working.catch(() => {});
  await assert.rejects(cluster.advance(1), /looping without waiting/);
});
