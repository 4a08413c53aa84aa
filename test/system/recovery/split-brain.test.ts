import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { http, lockstep, until } from '../../support/processes/processes.ts';
import { type RealCluster, startCluster } from '../../support/processes/real-cluster.ts';
import { offline, serveRestored } from '../support/backups.ts';

/** A replacement needs a cluster version that rises only while all members run. */
async function settledCluster(t: TestContext): Promise<RealCluster> {
  const cluster = await startCluster(t, 3);
  await until('the cluster version has risen', async () => {
    const { clusterVersion, clusterVersions } = await cluster.member(2).status();
    return clusterVersion === clusterVersions.highest;
  });
  return cluster;
}

test('a member that was recovered by mistake stops, and joins again after each replacement', async (t) => {
  const cluster = await settledCluster(t);
  const [a, c] = [cluster.member(0), cluster.member(2)];
  const atA = (...words: string[]) => lockstep([...words, '--endpoints', a.address]);
  const replace = async (): Promise<void> => {
    await until('c is replaced', async () => {
      const { code, stderr } = await atA('member', 'replace', 'c');
      assert.equal(code, 0, stderr);
      return true;
    });
    c.start();
    await until(
      'c votes',
      async () => /^(.*voter\n){3}$/.test((await atA('member', 'list')).stdout),
      c,
    );
  };
  await c.stop();
  await cluster.leader();
  await offline(['member', 'recover', '--data-dir', c.plan.dataDir, '--yes']);
  c.start();
  await c.program.said(/would cause split brain/);
  await until('c has exited', () => !c.isRunning);
  await replace();
  await c.stop();
  rmSync(c.plan.dataDir, { recursive: true });
  await replace();
});

test('a majority reports a split brain that began unnoticed, and stays ready', async (t) => {
  const cluster = await settledCluster(t);
  const [a, c] = [cluster.member(0), cluster.member(2)];
  await c.stop();
  // On loopback and without --peer-listen, it does not wait for dialers.
  const stray = serveRestored(c.plan, `${c.plan.dataDir}-empty`);
  t.after(() => stray.kill());
  stray.start();
  await until('the metric shows the second store', async () =>
    /^lockstep_other_store_members 1$/m.test((await http(a.address, '/metrics')).body),
  );
  for (const { address } of [a, stray]) {
    await until('health fails', async () => {
      const { code, stdout } = await lockstep(['health', '--endpoints', address]);
      return code === 1 && stdout.includes('a second cluster is accepting writes');
    });
  }
  // The stray cluster answers first, and lists only itself.
  const both = ['--cluster', '--endpoints', `${stray.address},${a.address}`];
  const health = await lockstep(['health', ...both]);
  assert.equal(health.code, 1);
  assert.match(
    health.stdout,
    new RegExp(`${a.address} is unhealthy: split brain: a second cluster is accepting`),
  );
  assert.match((await lockstep(['status', ...both])).stdout, new RegExp(`^${a.address}: a `, 'm'));
  for (const path of ['/health', '/readyz'])
    assert.equal((await http(a.address, path)).status, 200);
});

test('--cluster checks each given endpoint, and each member once', async (t) => {
  const [one, other] = await Promise.all([startCluster(t, 1), startCluster(t, 1)]);
  const [own, foreign] = [one.member(0), other.member(0)];
  const check = (command: string, second: string) =>
    lockstep([command, '--cluster', '--endpoints', `${own.address},${second}`]);
  for (const command of ['health', 'status']) {
    const alias = await check(command, own.address.replace('127.0.0.1', 'localhost'));
    assert.deepEqual([alias.code, alias.stdout.trim().split('\n').length], [0, 1]);
    const { stdout, stderr } = await check(command, foreign.address);
    assert.match(stdout + stderr, /your endpoints point to more than one cluster/);
  }
  assert.equal((await check('health', foreign.address)).code, 1);
  await foreign.stop();
  const [health, status, perEndpoint] = await Promise.all([
    check('health', foreign.address),
    check('status', foreign.address),
    lockstep(['health', '--endpoints', `${own.address},${foreign.address}`]),
  ]);
  for (const { code, stdout, stderr } of [health, status]) {
    assert.deepEqual([code, stdout.trim().split('\n').length], [0, 1]);
    assert.match(
      stderr,
      new RegExp(`${foreign.address} is not serving and is not a started member`),
    );
  }
  assert.equal(perEndpoint.code, 1);
});
