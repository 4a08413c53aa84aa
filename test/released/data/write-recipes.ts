import { lockstep, until } from '../../support/processes/processes.ts';
import { releasedCommand as command, released } from './latest.ts';
import { longTtl, type OwnProcesses } from './own-process.ts';
import { pauseReason, resizedLimits, retriedJob } from './stored-values.ts';

const { Election, inspectJob, PeriodicJob, pauseJob } = released.election;
const { Mutex, RwLock, Semaphore } = released.locks;
const { Barrier, Countdown, DoubleBarrier, Group } = released.rendezvous;

/** Calls `wait` and resolves when its queue entry is written. `wait` itself never resolves. */
function queued(wait: (onQueued: () => void) => Promise<unknown>): Promise<void> {
  return new Promise((resolve, reject) => {
    wait(resolve).catch(reject);
  });
}

/** Writes each kind of lock record: of holders, of waiters, and of a holder that has changed its lock. */
export async function writeLocks(processes: OwnProcesses): Promise<void> {
  const place = async (identity: string) => ({
    session: (await processes.session()).session,
    options: { identity, metadata: { task: `task of ${identity}` } },
  });

  const [first, second, third] = [
    await place('host-1'),
    await place('host-2'),
    await place('host-3'),
  ];
  await new Mutex(first.session, 'locks/nightly', first.options).acquire();
  for (const { session, options } of [second, third]) {
    const mutex = new Mutex(session, 'locks/nightly', options);
    await queued((onQueued) => mutex.acquire({ onQueued }));
  }

  const catalog = (one: typeof first) => new RwLock(one.session, 'locks/catalog', one.options);
  const fourth = await place('host-4');
  await catalog(first).read.acquire();
  await catalog(second).read.acquire();
  await queued((onQueued) => catalog(third).write.acquire({ onQueued }));
  await queued((onQueued) => catalog(fourth).read.acquire({ onQueued }));
  const prices = await new RwLock(first.session, 'locks/prices', first.options).write.acquire();
  await prices.downgrade();

  const permits = (one: typeof first, weight: number) =>
    new Semaphore(one.session, 'locks/gpu', { ...one.options, limit: 4, weight });
  await permits(first, 2).acquire();
  await permits(second, 1).acquire();
  await permits(third, 1).resize(3);
  await queued((onQueued) => permits(third, 1).acquire({ onQueued }));

  const [declared, ...later] = resizedLimits;
  const resized = new Semaphore(first.session, 'locks/resized', { limit: declared });
  await (await resized.acquire()).release();
  for (const limit of later) await resized.resize(limit);
}

export async function writeElections(processes: OwnProcesses): Promise<void> {
  const candidate = async (name: string, identity: string, priority = 0) => {
    const { client, crash } = await processes.start();
    const metadata = { zone: 'rack-1' };
    const options = { identity, metadata, priority, ttl: longTtl, value: `${identity}:8080` };
    return { election: new Election(client, name, options), crash };
  };

  const leader = await candidate('elections/billing', 'host-1');
  await leader.election.campaign();
  for (const [identity, priority] of [
    ['host-2', 5],
    ['host-3', 0],
  ] as const) {
    const { election } = await candidate('elections/billing', identity, priority);
    await queued((onQueued) => election.campaign({ onQueued }));
  }

  // The chosen successor crashes before its term starts.
  const last = await candidate('elections/reports', 'host-1');
  const term = await last.election.campaign();
  const successor = await candidate('elections/reports', 'host-2');
  await queued((onQueued) => successor.election.campaign({ onQueued }));
  successor.crash();
  await term.transferTo('host-2');
}

/** Writes jobs whose last run has succeeded, has failed and is still running, a pending retry and a pause. */
export async function writeJobs(processes: OwnProcesses): Promise<void> {
  const { client } = await processes.start();
  const start = (
    name: string,
    schedule: { everyMs: number } | { cron: string; timeZone: string },
    task: () => Promise<void>,
  ) => {
    const job = new PeriodicJob(client, name, {
      identity: 'host-1',
      ttl: longTtl,
      ...schedule,
      task,
    });
    job.run({ onError: () => {} }).catch((error) => {
      throw error;
    });
    return job;
  };
  const period = { everyMs: longTtl * 1_000 };
  const leapDays = { cron: '0 3 29 2 *', timeZone: 'Europe/Berlin' };
  const jobs = {
    succeeded: start('jobs/cleanup', period, async () => {}),
    failed: start('jobs/report', leapDays, () => Promise.reject(new Error('the printer is off'))),
    running: start('jobs/export', period, () => new Promise(() => {})),
  };
  await jobs.failed.runNow();
  for (const [state, job] of Object.entries(jobs)) {
    await until(`a job has ${state}`, async () => (await job.status()).lastRun?.state === state);
  }

  const retried = start('jobs/retried', retriedJob, () => Promise.reject(new Error('no mail')));
  const waitsAfter = (attempts: number): Promise<boolean> =>
    until(`a job waits for a retry after ${attempts} attempts`, async () => {
      const { attempt = 1, retryAt } = (await retried.status()).lastRun ?? {};
      return attempt === attempts && retryAt !== undefined;
    });
  await waitsAfter(1);
  // A request starts the pending retry immediately.
  await retried.runNow();
  await waitsAfter(2);

  const paused = start('jobs/paused', period, async () => {});
  await until('a job has run', async () => (await paused.status()).lastRun?.state === 'succeeded');
  await pauseJob(client, 'jobs/paused', { by: 'ann', reason: pauseReason });
}

/** Writes histories with a success, a failure with a cause and a paused time, and a run that may be retried. */
export async function writeJobHistory(processes: OwnProcesses): Promise<void> {
  const { client } = await processes.start();
  const options = { identity: 'host-1', ttl: longTtl };
  const job = new PeriodicJob(client, 'jobs/history', {
    ...options,
    everyMs: 200,
    task: async ({ number }) => {
      if (number === 2) throw new Error('no report', { cause: new Error('the disk is full') });
      if (number === 3) await new Promise(() => {});
    },
  });
  void job.run({ onError: () => {} });
  await until(
    'a job has begun its third run',
    async () => (await job.status()).lastRun?.number === 3,
  );

  // Only a cron job records the times of a pause.
  const minutely = new PeriodicJob(client, 'jobs/minutely', {
    ...options,
    cron: '* * * * *',
    timeZone: 'UTC',
    task: () => {},
  });
  void minutely.run({ onError: () => {} });
  await until('a job has a schedule', async () => (await minutely.status()).nextAt);
  await minutely.pause();
  const passedAt = Date.now() - (Date.now() % 60_000) + 61_000;
  await until('a minute has begun', () => Date.now() > passedAt, { withinMs: 90_000 });
  await minutely.resume();
  await until('a job has a paused time', async () =>
    (await minutely.status()).history?.some(({ state }) => state === 'paused'),
  );
  await minutely.stop();

  const task = () => new Promise<void>(() => {});
  const interrupted = new PeriodicJob(client, 'jobs/interrupted', {
    ...options,
    ...retriedJob,
    task,
  });
  void interrupted.run();
  await until('a job runs', async () => (await interrupted.status()).lastRun?.state === 'running');
}

/** Writes a run whose process is shutting down, and the claim of a task that has outlived its lease. */
export async function writeUnfinishedRuns(processes: OwnProcesses): Promise<void> {
  const { client } = await processes.start();
  const start = async (name: string, ttl: number) => {
    const own = await processes.start();
    let hasStarted = false;
    const task = () => {
      hasStarted = true;
      return new Promise(() => {});
    };
    const job = new PeriodicJob(own.client, name, { identity: 'host-1', ttl, ...retriedJob, task });
    void job.run({ onError: () => {} });
    await until('a task has started', () => hasStarted);
    return { ...own, job };
  };

  void (await start('jobs/stopping', longTtl)).job.stop();
  await until('the shutdown is recorded', async () => {
    const { kvs } = await client.range({ prefix: 'jobs/stopping' });
    return kvs.some(({ value }) => value.includes('"stops":1'));
  });

  // The claim gets the same TTL, and must outlast a test.
  const ttl = 60;
  const { crash, reconnect } = await start('jobs/claimed', ttl);
  const status = () => inspectJob(client, 'jobs/claimed');
  crash();
  await until('the lease has expired', async () => !(await status()).leader, {
    withinMs: 2 * ttl * 1_000,
  });
  reconnect();
  await until('the task has a claim', async () => (await status()).blockedBy);
}

/** Writes the results of a command under `lock --once-within`: a success, and then a failure. */
export async function writeCommandRuns(endpoints: string): Promise<void> {
  const lock = ['lock', 'jobs/command', '--once-within', '1s', '--endpoints', endpoints];
  for (const code of [0, 3]) {
    const args = [...lock, '--', 'sh', '-c', `echo ran; exit ${code}`];
    await until(
      'the command has run',
      async () => (await lockstep(args, { command })).stdout !== '',
    );
  }
  // Otherwise this key could expire while the expected output is being recorded.
  await using client = new released.client.Client({ endpoints });
  await until(
    'the last start has expired',
    async () => !(await client.get('jobs/command.once/start')),
  );
}

export async function writeRendezvous(processes: OwnProcesses): Promise<void> {
  const { client } = await processes.start();
  const metadata = { version: 'v2' };
  await new Barrier(client, 'meet/release').close({ identity: 'host-1', metadata });
  const shards = new Countdown(client, 'meet/shards');
  await shards.start(3);
  await shards.countDown('shard-1');

  const entrant = async (name: string, id: string, count: number) => {
    const { session, crash } = await processes.session();
    return { barrier: new DoubleBarrier(session, name, { count, id }), crash };
  };
  const both = [await entrant('meet/phase', 'host-1', 2), await entrant('meet/phase', 'host-2', 2)];
  const [visit] = await Promise.all(both.map(({ barrier }) => barrier.enter()));
  const left = visit?.leave();
  const early = await entrant('meet/start', 'host-1', 3);
  const entered = early.barrier.enter();
  for (const waiting of [left, entered]) waiting?.catch(() => {});

  for (const id of ['worker-1', 'worker-2']) {
    const own = await processes.session();
    const group = new Group<{ shard: string }>(own.client, 'meet/workers');
    await group.join({ id, value: { shard: `shard of ${id}` }, session: own.session });
  }
}
