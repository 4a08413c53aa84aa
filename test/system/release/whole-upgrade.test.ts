/**
 * Members, services and reboot agents are upgraded from the latest release, and rolled back, while
 * all of them work.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@lockstep/client';
import { releasedCommand } from '../../released/build.ts';
import type { Libraries, ReleasedVersion } from '../../released/version.ts';
import { withRelease } from '../../released/with-release.ts';
import { lockstep, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { present } from '../../support/versions.ts';
import { startAlertingHost } from './upgraded-alerts.ts';
import { Host } from './upgraded-host.ts';

const permits = 2;
const workersPerService = 10;
const contendersPerService = 4;

/** What the services have done, recorded outside the store. */
class Work {
  holders = 0;
  holdersMax = 0;
  readonly semaphore = { held: 0, heldMax: 0, served: 0 };
  readonly tokens: number[] = [];
  readonly written: string[] = [];
  /** The scheduled time of each run of the job. */
  readonly runs: number[] = [];
  readonly errors: unknown[] = [];
}

/**
 * Counts under a contended lock, keeps a semaphore backlogged, writes new keys, and runs a job each
 * second. Returns a function that stops the service.
 */
function startService(
  libraries: Pick<Libraries, 'client' | 'locks' | 'election'>,
  endpoints: readonly string[],
  work: Work,
): () => Promise<void> {
  const client = new libraries.client.Client({ endpoints, callTimeoutMs: 30_000 });
  const mutex = new libraries.locks.Mutex(client, 'counting');
  const job = new libraries.election.PeriodicJob(client, 'each-second', {
    cron: '* * * * * *',
    missed: 'each',
    task: ({ scheduledAt }) => {
      work.runs.push(scheduledAt.getTime());
    },
  });
  const count = () =>
    mutex.run(async ({ token }) => {
      work.holdersMax = Math.max(work.holdersMax, ++work.holders);
      work.tokens.push(token);
      await client.put('count', String(Number((await client.get('count'))?.value ?? 0) + 1));
      work.holders--;
    });
  const semaphore = new libraries.locks.Semaphore(client, 'backlog', { limit: permits });
  const usePermit = () =>
    semaphore.run(async () => {
      const counts = work.semaphore;
      counts.heldMax = Math.max(counts.heldMax, ++counts.held);
      await sleep(50);
      counts.held--;
      counts.served++;
    });
  const write = async () => {
    const key = `written/${crypto.randomUUID()}`;
    await client.put(key, '');
    work.written.push(key);
  };
  let isOver = false;
  const repeat = async (step: () => Promise<void>) => {
    for (; !isOver; await sleep(20)) await step();
  };
  const onError = (error: unknown) => void work.errors.push(error);
  const steps = [
    write,
    ...Array(contendersPerService).fill(count),
    ...Array(workersPerService).fill(usePermit),
  ];
  const ended = Promise.all([...steps.map(repeat), job.run({ onError })]).catch(onError);
  return async () => {
    isOver = true;
    job.stop();
    await ended;
    await client.close();
  };
}

async function upgrade(
  t: TestContext,
  released: ReleasedVersion,
  first: 'members' | 'clients',
): Promise<void> {
  const command = await releasedCommand();
  const cluster = await startCluster(t, 3, ['--cluster-version-max', '7'], command);
  const { endpoints } = cluster;
  const group = ['web', '--limit', '1', '--soak', '1s', '--boots-max', '100', '--no-canary'];
  const options = { command, variables: { LOCKSTEP_ENDPOINTS: endpoints.join() } };
  assert.equal((await lockstep(['reboot', 'groups', 'set', ...group], options)).code, 0);
  const file = join(temporaryDirectory(), 'steps');
  writeFileSync(file, '');
  const steps = () => readFileSync(file, 'utf8').split('\n').slice(0, -1);
  const countOf = (kind: string) => steps().filter((step) => step.startsWith(kind)).length;
  const reboots = () => countOf('reboot');
  const hosts = ['web-1', 'web-2', 'web-3'].map(
    (name) => new Host(name, endpoints, file, command, ['--group', 'web']),
  );
  const alerting = await startAlertingHost(t, endpoints, command);
  const work = new Work();
  const stops = hosts.map(() => startService(released, endpoints, work));
  const stopAll = () =>
    Promise.all([
      ...hosts.map((host) => host.stop()),
      alerting.host.stop(),
      ...stops.map((s) => s()),
    ]);
  t.after(stopAll);

  const progress = () => [
    work.tokens.length,
    work.written.length,
    work.runs.length,
    work.semaphore.served,
    reboots(),
  ];
  let deploys = 0;
  const allWorkGoesOn = async () => {
    const before = progress();
    for (const host of hosts) host.needReboot();
    await until(
      'locks, writes, the job and the rollout go on',
      () => progress().every((count, at) => count > (before[at] ?? 0)),
      { withinMs: 120_000, describe: () => hosts.map((host) => host.describe()).join('\n') },
    );
    await hosts[deploys++ % hosts.length]?.deploy();
  };
  const switchMembers = async (program?: string) => {
    for (const member of cluster.members) {
      await member.stop();
      await member.run(program);
      await allWorkGoesOn();
    }
  };
  const switchClients = async (program?: string) => {
    alerting.host.install(program);
    for (const [at, host] of hosts.entries()) {
      host.install(program);
      await stops[at]?.();
      stops[at] = startService(program === undefined ? present : released, endpoints, work);
      await allWorkGoesOn();
    }
  };

  const order =
    first === 'members' ? [switchMembers, switchClients] : [switchClients, switchMembers];
  const switchAll = (program?: string) => {
    const change = async () => {
      for (const step of order) await step(program);
    };
    return alerting.keepAlertOpen(change);
  };

  await allWorkGoesOn();
  await switchAll();
  await switchAll(command);
  await allWorkGoesOn();
  await stopAll();

  await checkWork(work, endpoints);
  assert.equal(mostHostsOut(steps()), 1, steps().join('\n'));
  assert.equal(countOf('deploy'), deploys);
  const [locks, writes, runs, served] = progress();
  t.diagnostic(
    `${locks} locks, ${served} permits, ${writes} writes, ${runs} runs, ${reboots()} reboots, ${deploys} deploys`,
  );
}

async function checkWork(work: Work, endpoints: readonly string[]): Promise<void> {
  const { tokens, written, runs } = work;
  assert.deepEqual(work.errors, []);
  assert.equal(work.holdersMax, 1);
  assert.equal(work.semaphore.heldMax, permits);
  assert.deepEqual(
    tokens,
    [...new Set(tokens)].sort((a, b) => a - b),
  );
  assert.deepEqual(
    runs,
    runs.map((_, at) => (runs[0] ?? 0) + 1_000 * at),
    'each second has one run',
  );
  await using reader = new Client({ endpoints });
  assert.equal((await reader.get('count'))?.value, String(tokens.length));
  const stored: [string, number][] = [];
  for await (const { key, version } of reader.scan({ prefix: 'written/' })) {
    stored.push([key, version]);
  }
  assert.deepEqual(
    stored,
    written.sort().map((key) => [key, 1]),
  );
}

function mostHostsOut(steps: readonly string[]): number {
  const out = new Set<string | undefined>();
  let most = 0;
  for (const [step, host] of steps.map((line) => line.split(' '))) {
    if (step === 'in') out.delete(host);
    else most = Math.max(most, out.add(host).size);
  }
  return most;
}

await withRelease((released) => {
  for (const first of ['members', 'clients'] as const) {
    const name = `an upgrade from ${released.name} that begins with the ${first} loses no write, lock, job run, deploy, alert or reboot slot`;
    test(name, { timeout: 600_000 }, (t) => upgrade(t, released, first));
  }
});
