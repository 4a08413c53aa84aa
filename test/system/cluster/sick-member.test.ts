import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { Client, LiveCache, Maintenance, op } from '@lockstep/client';
import { Mutex } from '@lockstep/locks';
import { gatewaysTo } from '../../support/gateways/gateways.ts';
import { freePortRun } from '../../support/network/ports.ts';
import {
  http,
  lockstep,
  Program,
  temporaryDirectory,
  until,
} from '../../support/processes/processes.ts';
import {
  type MemberProcess,
  type RealCluster,
  startBehindNetwork,
  startCluster,
} from '../../support/processes/real-cluster.ts';
import { noProxies, startHaproxy } from '../support/reverse-proxies.ts';

const noStrace = spawnSync('strace', ['true']).status !== 0 && 'needs a working strace';

// The tests mostly wait for leases to expire, so they run concurrently.
describe('a member that is running but unhealthy', { concurrency: 3 }, () => {
  test('a hung disk is reported, and a client keeps its lock', { skip: noStrace }, async (t) => {
    const cluster = await startCluster(t, 3);
    const { leader: sick } = await cluster.leader();
    const endpoints = startingWith(sick, cluster);
    await using holder = await connectTo(sick, () => new Client({ endpoints }));
    await using witness = new Client({ endpoints: endpoints.slice(1), learnEndpoints: false });
    const lock = await new Mutex(holder, 'job').acquire();

    await using hang = hangDisk(sick);
    await until('/readyz reports the disk', async () => {
      await witness.put('load', '');
      const { status, body } = await http(sick.address, '/readyz');
      return status === 503 && body.includes('[-]disk failed');
    });
    assert.equal((await http(sick.address, '/livez')).status, 200);
    const metrics = await http(sick.address, '/metrics');
    assert.match(metrics.body, /^lockstep_unhealthy\{reason="disk_stalled"\} 1$/m);
    await cluster.leader(cluster.others(sick));
    for (const [command, expectedCode] of [
      ['health', 1],
      ['status', 0],
    ] as const) {
      const { code, stdout, stderr } = await cli(endpoints, command, '--cluster');
      assert.match(stdout + stderr, new RegExp(`^${sick.address}.*not completing writes`, 'm'));
      assert.equal(code, expectedCode);
    }

    await outlastLockTtl(witness);
    await lock.txn().do(op.put('job-result', 'done')).commit();
    assert.ifError(lock.lost.reason);
    await lock.release();
    await hang.release();
    await cluster.recovered();
  });

  test('beside a hung disk, only that member can be removed', { skip: noStrace }, async (t) => {
    const cluster = await startCluster(t, 3);
    const { leader } = await cluster.leader();
    const [sick, follower] = cluster.others(leader);
    await using client = new Client({ endpoints: leader.address });
    await using _hang = hangDisk(sick);
    await until('the leader reports the disk', async () => {
      await client.put('load', '');
      return JSON.stringify(await leader.status()).includes('not completing writes');
    });
    const remove = ({ name }) => cli([leader.address], 'member', 'remove', name);
    for (const healthy of [leader, follower])
      assert.match((await remove(healthy)).stderr, /unhealthy cluster/);
    const { code, stderr } = await remove(sick);
    assert.equal(code, 0, stderr);
    await client.put('after', '');
  });

  test('clients behind HAProxy leave a partitioned member', { skip: noProxies }, async (t) => {
    const cluster = await startBehindNetwork(t);
    const endpoints = await startDocumentedHaproxy(t, cluster);
    const { leader } = await cluster.leader();
    const sick = cluster.others(leader)[0] ?? assert.fail();
    const proxied = () => new Client({ endpoints, learnEndpoints: false });
    // With a shared client, the watch's failover would also rescue the lock.
    await using holder = await connectTo(sick, proxied);
    await using reader = await connectTo(sick, proxied);
    await using witness = new Client({ endpoints: leader.address, learnEndpoints: false });
    const lock = await new Mutex(holder, 'job').acquire();
    await using cache = await LiveCache.open(reader, { prefix: 'job-result' });

    cluster.network?.addFaults({ from: sick.name, isHeld: true }, { to: sick.name, isHeld: true });
    await outlastLockTtl(witness);
    assert.ifError(lock.lost.reason);
    await lock.txn().do(op.put('job-result', 'done')).commit();
    await until('the cache has the write', () => cache.has('job-result'));
    assert.equal((await http(sick.address, '/health')).status, 503);
    await lock.release();
  });

  test('a member whose files were deleted says so, rejects writes, and can still be read and backed up', async (t) => {
    const {
      members: [member],
      endpoints,
    } = await startCluster(t, 1);
    await cli(endpoints, 'put', 'color', 'blue');
    assert.equal((await http(member.address, '/readyz')).status, 200);
    const { dataDir } = member.plan;
    for (const name of readdirSync(dataDir)) rmSync(join(dataDir, name), { force: true });
    await member.program.said(/has lost the files in its data directory/);
    for (const path of ['/readyz', '/health'])
      assert.equal((await http(member.address, path)).status, 503, path);
    for (const write of [
      ['put', 'color', 'red'],
      ['del', 'color'],
      ['lease', 'grant', '60'],
    ]) {
      const { code, stderr } = await cli(endpoints, ...write, '--timeout', '3s');
      assert.equal(code, 2);
      assert.match(stderr, /writes are rejected.*lockstep snapshot save FILE/s);
    }
    assert.match((await cli(endpoints, 'get', 'color')).stdout, /blue/);
    assert.equal((await cli(endpoints, 'role', 'add', 'invitee')).code, 0);
    const saved = await cli(endpoints, 'snapshot', 'save', join(temporaryDirectory(), 'last.snap'));
    assert.match(saved.stdout, /^Saved revision 2 /, saved.stderr);
  });

  test('writes are rejected only while no voter has its files', async (t) => {
    const { members } = await startCluster(t, 3);
    const put = async (): Promise<number> =>
      (await fetch(`http://${members[0].address}/v1/kv/a`, { method: 'PUT', body: '1' })).status;
    const identityOf = ({ plan }: MemberProcess) => join(plan.dataDir, 'identity.json');
    for (const member of members) {
      assert.equal(await put(), 200);
      renameSync(identityOf(member), `${identityOf(member)}.moved`);
      await member.program.said(/has lost the files in its data directory/);
    }
    await until('writes are rejected', async () => (await put()) === 503);
    renameSync(`${identityOf(members[0])}.moved`, identityOf(members[0]));
    await until('writes resume', async () => (await put()) === 200);
  });

  test('HAProxy keeps forwarding when every member fails its check', {
    skip: noProxies,
  }, async (t) => {
    const cluster = await startCluster(t, 1);
    const endpoint = await startDocumentedHaproxy(t, cluster);
    await using client = new Client({ endpoints: cluster.endpoints });
    await client.put('a', '1');
    await outlastLockTtl(client, () =>
      rmSync(join(cluster.members[0].plan.dataDir, 'identity.json')),
    );
    assert.equal((await http(cluster.endpoints[0], '/readyz')).status, 503);
    assert.equal((await fetch(`${endpoint}v1/kv/a`)).status, 200);
  });

  test('the CLI and a gateway skip a corrupt first endpoint', async (t) => {
    const cluster = await startCluster(t, 3);
    const { leader } = await cluster.leader();
    const sick = cluster.others(leader)[0] ?? assert.fail();
    const endpoints = startingWith(sick, cluster);
    const gateway = await gatewaysTo(
      t,
      endpoints.map((address) => `http://${address}`),
      1,
    );
    await using client = new Client({ endpoints: gateway.endpoints });
    await using admin = new Client({ endpoints: leader.address });
    await client.put('color', 'blue');

    await new Maintenance(admin).arm((await sick.status()).header.memberId, 'corrupt');
    await until('/readyz reports the corruption', async () =>
      (await http(sick.address, '/readyz')).body.includes('[-]data_corruption failed'),
    );
    const backup = join(temporaryDirectory(), 'backup.snap');
    for (const [args, output] of [
      [['get', 'color'], /blue/],
      [['lock', 'job', '--', 'echo', 'locked'], /locked/],
      [['snapshot', 'save', backup], /backup\.snap/],
    ] as const) {
      const { code, stdout, stderr } = await cli(endpoints, ...args);
      assert.equal(code, 0, stderr);
      assert.match(stdout, output);
    }
    await client.put('color', 'green');
    assert.equal((await client.get('color'))?.version, 2);
  });
});

function startingWith(first: MemberProcess, cluster: RealCluster): string[] {
  return [first, ...cluster.others(first)].map(({ address }) => address);
}

function cli(endpoints: readonly string[], ...args: string[]) {
  return lockstep(args, { variables: { LOCKSTEP_ENDPOINTS: endpoints.join() } });
}

async function connectTo(member: MemberProcess, create: () => Client): Promise<Client> {
  const { memberId } = (await member.status()).header;
  return until(`a client connects to ${member.name}`, async () => {
    const client = create();
    const reply = await client.put('probe', '').catch(() => undefined);
    if (reply?.header.memberId === memberId) return client;
    await client.close();
    return undefined;
  });
}

/** Lets a new lease with a lock's default TTL expire, so any older lock must have been renewed. */
async function outlastLockTtl(client: Client, atStart = () => {}): Promise<void> {
  const { id } = await client.leases.grant({ ttl: 10 });
  await client.put('timer', '', { lease: id });
  atStart();
  await until('the lease expires', async () => (await client.get('timer')) === undefined);
}

/**
 * Hangs writes in the thread pool until they are released. Hanging a write on the
 * event loop would freeze the member, so those are only slowed, which makes it switch to the pool.
 */
function hangDisk(member: MemberProcess): AsyncDisposable & { release(): Promise<void> } {
  const main = String(member.program.pid);
  const others = readdirSync(`/proc/${main}/task`).filter((thread) => thread !== main);
  const delay = (threads: string, duration: string) =>
    new Program(
      ['-p', threads, '-e', 'trace=pwrite64', '-e', `inject=pwrite64:delay_enter=${duration}`],
      { executable: 'strace' },
    );
  const tracers = [delay(main, '100ms'), delay(others.join(), '900s')];
  const release = async (): Promise<void> => {
    for (const tracer of tracers) tracer.kill('SIGKILL');
    await Promise.all(tracers.map((tracer) => tracer.ended()));
  };
  return { release, [Symbol.asyncDispose]: release };
}

/** Returns the endpoint of the manual's HAProxy configuration, extended to every member. */
async function startDocumentedHaproxy(t: TestContext, { members }: RealCluster): Promise<string> {
  const page = readFileSync(new URL('../../../docs/operate/proxies.md', import.meta.url), 'utf8');
  const [, recipe, lines] =
    /```haproxy\n(.*?)( {2}server a .*?)```/s.exec(page) ?? assert.fail('no recipe');
  const servers = members.map(({ name, address }) =>
    lines.replaceAll('server a', `server ${name}`).replaceAll('127.0.0.1:2379', address),
  );
  const port = await freePortRun(1);
  await startHaproxy(t, recipe.replace(':8080', `:${port}`) + servers.join(''), port);
  return `http://127.0.0.1:${port}/lockstep/`;
}
