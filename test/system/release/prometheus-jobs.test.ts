/** Prometheus scrapes the exporter, and runs the packaged alerts for jobs, elections and locks. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@lockstep/client';
import { Election, PeriodicJob, pauseJob, removeJob, runJobNow } from '@lockstep/election';
import { Mutex } from '@lockstep/locks';
import { freePorts } from '../../support/network/ports.ts';
import { http, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { planMembers, RealCluster } from '../../support/processes/real-cluster.ts';
import { respondsOk, Server } from '../../support/processes/server.ts';
import { stageFailingJob, stageStuckLock } from '../support/troubled-cluster.ts';
import { noPrometheus, Prometheus } from './prometheus.ts';

/** Replaces the alerts' five minutes, which the rule tests cover. Their ranges shrink to match. */
const delayMs = 15_000;
const packaged = new URL('../../../packaging/monitoring/alerts.yaml', import.meta.url);

describe('the alerts for jobs, elections and locks', { skip: noPrometheus }, () => {
  let cluster: RealCluster;
  let client: Client;
  let exporter: Server;
  let prometheus: Prometheus;

  before(async () => {
    cluster = new RealCluster(await planMembers(1));
    await cluster.start();
    client = new Client({ endpoints: cluster.endpoints });
    const address = `127.0.0.1:${(await freePorts(1))[0]}`;
    const args = ['--endpoints', cluster.endpoints.join(), 'exporter', '--listen', address];
    const isReady = () => respondsOk(address, '/metrics');
    exporter = new Server({ name: 'the exporter', address, args, isReady });
    await exporter.run();
    const rules = join(temporaryDirectory(), 'alerts.yaml');
    const faster = readFileSync(packaged, 'utf8')
      .replaceAll('for: 5m', `for: ${delayMs}ms`)
      .replaceAll('[8m:15s]', '[24s:750ms]')
      .replaceAll('[2m]', '[6s]');
    writeFileSync(rules, faster);
    prometheus = await Prometheus.start({ 'lockstep-exporter': [address] }, rules);
  });
  after(async () => {
    await client?.close({ drainMs: 0 });
    await Promise.all([prometheus?.kill(), exporter?.kill(), cluster?.kill()]);
  });

  async function alerts(query = 'ALERTS{alertstate="firing"}'): Promise<string[]> {
    const series = await prometheus.query(query);
    return series.map(({ metric }) => `${metric.alertname} ${metric.name ?? ''}`.trim()).sort();
  }

  async function untilFiring(...expected: string[]): Promise<void> {
    const deadline = performance.now() + delayMs + 60_000;
    while (String(await alerts()) !== String(expected) && performance.now() < deadline)
      await sleep(250);
    assert.deepEqual(await alerts(), expected);
  }

  /** Starts a replica of a service with a job and an election. Returns its graceful shutdown. */
  function replica(identity: string): () => Promise<void> {
    const own = new Client({ endpoints: cluster.endpoints });
    const job = new PeriodicJob(own, 'sync', {
      everyMs: 2_000,
      retries: 1,
      task: () => sleep(500),
    });
    const running = job.run({ onError: () => {} });
    new Election(own, 'billing', { identity }).campaign().catch(() => {});
    return async () => {
      await Promise.all([job.stop(), running]);
      await own.close({ drainMs: 0 });
    };
  }

  test('stay silent while all is well, fire for each incident, and resolve', async (t) => {
    const replicas = [replica('a'), replica('b')];
    t.after(() => Promise.all(replicas.map((stop) => stop())));
    const paused = stageFailingJob(client, 'paused', 'missing');
    const retired = stageFailingJob(client, 'retired', 'missing');
    await until('both have run', async () =>
      (await Promise.all([client.get('paused.last-run'), client.get('retired.last-run')])).every(
        Boolean,
      ),
    );
    await pauseJob(client, 'paused');
    await Promise.all([paused.end(), retired.end()]);
    await removeJob(client, 'retired');
    await using holder = new Client({ endpoints: cluster.endpoints });
    await using _held = await new Mutex(holder, 'held-without-waiters', { ttl: 600 }).acquire();
    // A rolling deploy, and then one that stops all replicas before it starts new ones.
    for (const identity of ['c', 'd']) {
      await sleep(2_000);
      await replicas.shift()?.();
      replicas.push(replica(identity));
    }
    await Promise.all(replicas.splice(0).map((stop) => stop()));
    await until('Prometheus sees the gap', async () =>
      (await alerts('ALERTS')).includes('LockstepElectionLeaderless billing'),
    );
    replicas.push(replica('e'), replica('f'));
    await sleep(delayMs + 5_000);
    assert.deepEqual(await alerts('max_over_time(ALERTS{alertstate="firing"}[1h])'), []);

    await Promise.all(replicas.splice(0).map((stop) => stop()));
    t.after(stageFailingJob(client, 'mail "daily"', 'smtp').end);
    // Keep the exporter from seeing the waiter before its arrival is backdated.
    exporter.program.kill('SIGSTOP');
    const lock = await stageStuckLock(client, 'deploy');
    exporter.program.kill('SIGCONT');
    const incidents = [
      'LockstepElectionLeaderless billing',
      'LockstepJobFailed mail "daily"',
      'LockstepJobLate sync',
      'LockstepLockStuck deploy',
    ];
    await untilFiring(...incidents);
    const input = (await http(exporter.address, '/metrics')).body;
    const { status, stderr } = spawnSync('promtool', ['check', 'metrics'], { input });
    assert.equal(status, 0, String(stderr));

    // The election has no keys, and the new exporter has never seen it.
    await exporter.kill();
    await exporter.run();
    await sleep(3_000);
    await untilFiring(...incidents);

    await cluster.kill();
    await untilFiring(...[...incidents, 'LockstepExporterFailing'].sort());
    await cluster.start();

    replicas.push(replica('g'));
    await client.put('smtp', 'smtp.internal');
    await runJobNow(client, 'mail "daily"', { timeoutMs: 60_000 });
    await lock.end();
    await untilFiring();
  });
});
