/**
 * Prometheus runs the packaged alerts for hung holders and failing leaders, unchanged and in real
 * time, which takes about ten minutes.
 */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Client } from '@lockstep/client';
import { Election, inspectJob } from '@lockstep/election';
import { freePorts } from '../../support/network/ports.ts';
import { Program, until } from '../../support/processes/processes.ts';
import { planMembers, RealCluster } from '../../support/processes/real-cluster.ts';
import { respondsOk, Server } from '../../support/processes/server.ts';
import { noPrometheus, Prometheus } from './prometheus.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const minute = 60_000;
const nothing = (): void => {};

function startService(t: TestContext, endpoints: string, source: string): Program {
  const preamble = `
    import { Client, Mutex, PeriodicJob } from 'lockstep';
    const client = Client.fromEnv();
    const block = (ms) => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);`;
  const program = new Program(['--input-type=module', '-e', preamble + source], {
    executable: process.execPath,
    directory: root,
    variables: { LOCKSTEP_ENDPOINTS: endpoints },
  });
  t.after(() => program.kill('SIGKILL'));
  return program;
}

/** Replaces the leading replica every ten seconds. Resolves with the number of terms. */
async function deployUntil(endpoints: string, signal: AbortSignal): Promise<number> {
  const replicas: Client[] = [];
  let terms = 0;
  while (!signal.aborted) {
    const client = new Client({ endpoints });
    replicas.push(client);
    const lead = ({ signal }): Promise<void> => sleep(60 * minute, void terms++, { signal });
    void new Election(client, 'deployed').run(lead, { restartOnError: true });
    await sleep(10_000);
    if (replicas.length > 1) await replicas.shift()?.close({ drainMs: 5_000 });
  }
  await Promise.all(replicas.map((client) => client.close({ drainMs: 5_000 })));
  return terms;
}

async function startMonitoring(t: TestContext) {
  const cluster = new RealCluster(await planMembers(1));
  await cluster.start();
  const endpoints = cluster.endpoints.join();
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const args = ['--endpoints', endpoints, 'exporter', '--listen', address];
  const isReady = (): Promise<boolean> => respondsOk(address, '/metrics');
  const exporter = new Server({ name: 'the exporter', address, args, isReady });
  await exporter.run();
  const rules = `${root}packaging/monitoring/alerts.yaml`;
  const prometheus = await Prometheus.start({ 'lockstep-exporter': [address] }, rules);
  t.after(() => Promise.all([prometheus.kill(), exporter.kill(), cluster.kill()]));
  const alerts = async (query = 'ALERTS{alertstate="firing"}'): Promise<string[]> =>
    (await prometheus.query(query))
      .map(({ metric }) => [metric.alertname, metric.name, metric.holder].filter(Boolean).join(' '))
      .sort();
  const began = performance.now();
  const untilFiring = async (...expected: string[]): Promise<void> => {
    const matches = async (): Promise<boolean> => String(await alerts()) === String(expected);
    await until(`exactly [${expected}] fire`, matches, { withinMs: 7 * minute });
    t.diagnostic(`${Math.round((performance.now() - began) / 1_000)} s: [${expected}]`);
  };
  return { endpoints, exporter, prometheus, alerts, untilFiring };
}

const options = { skip: noPrometheus, timeout: 20 * minute };

test(
  'a hang and failing leaders alert; a deploy and a limited block do not',
  options,
  async (t) => {
    const { endpoints, exporter, prometheus, alerts, untilFiring } = await startMonitoring(t);
    const client = new Client({ endpoints });
    const end = new AbortController();
    t.after(() => end.abort());
    t.after(() => client.close({ drainMs: 0 }));
    const deploying = deployUntil(endpoints, end.signal);
    const nightly = startService(
      t,
      endpoints,
      `await new Mutex(client, 'singleton').acquire();
    const task = () => block(150_000);
    await new PeriodicJob(client, 'nightly', { everyMs: 86_400_000, maxMs: 600_000, task }).run();`,
    );
    const hang = `await new Mutex(client, 'db', { identity: 'web-1' }).run(() => block(Infinity));`;
    const hung = startService(t, endpoints, hang);
    let isBroken = true;
    const lead = async ({ signal }): Promise<void> => {
      await sleep(5_000);
      if (isBroken) throw new Error('connection timed out');
      await sleep(60 * minute, undefined, { signal });
    };
    for (const election of [new Election(client, 'billing'), new Election(client, 'billing')])
      election.run(lead, { restartOnError: true, onError: nothing }).catch(nothing);

    const [blocked, failing] = ['LockstepHolderBlocked db web-1', 'LockstepLeadersFailing billing'];
    // The runner ends a process in which no test begins or ends for five minutes.
    await t.test('the hung holder warns and alerts', async () => {
      await untilFiring(blocked);
      await until('the warning', () =>
        /\[LOCKSTEP_EVENT_LOOP_BLOCKED\].* holds "db"/.test(hung.stderr),
      );
    });
    await t.test('the nightly job blocks and succeeds', async () => {
      const job = () => inspectJob(client, 'nightly');
      const block = await until('it is blocked', async () => (await job()).leader?.blocked);
      const hasSucceeded = async () => (await job()).lastRun?.state === 'succeeded';
      await until('it succeeds', hasSucceeded, { withinMs: 3 * minute });
      assert.deepEqual([block.isWithinMaxMs, nightly.stderr], [true, '']);
    });
    await t.test('the failing leaders alert', () => untilFiring(blocked, failing));
    await t.test('failed scrapes resolve nothing', async () => {
      exporter.pause();
      const isDown = async () => (await prometheus.query('max_over_time(up[5s]) == 0')).length > 0;
      await until('scrapes fail', isDown);
      assert.deepEqual(await alerts(), [blocked, failing]);
      exporter.resume();
    });
    await t.test('both resolve once they are fixed', async () => {
      isBroken = false;
      hung.kill('SIGKILL');
      await untilFiring(failing);
      await untilFiring();
    });
    const ever = await alerts('max_over_time(ALERTS{alertstate="firing"}[1h])');
    assert.deepEqual(ever, [blocked, failing]);
    end.abort();
    assert.ok((await deploying) > 30);
  },
);
