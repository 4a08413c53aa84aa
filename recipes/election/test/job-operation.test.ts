/** What operators need of jobs: limits, reports, retries and pauses. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Client, DeadlineError, DeniedError, pause } from '@lockstep/client';
import {
  type CronJobOptions,
  inspectJob,
  MissedRunError,
  OverdueRunError,
  PeriodicJob,
  pauseJob,
  resumeJob,
  runJobNow,
  type Term,
} from '@lockstep/election';
import { createTestCluster, type TestCluster } from '@lockstep/server/testing';
import { startCluster } from '../../../test/support/contests/contenders.ts';
import { reportReplacedStore } from '../../../test/support/members/replaced-store.ts';
import { warningsOf } from '../../../test/support/warnings.ts';

const minuteMs = 60_000;
/** The wall clock of a new test cluster. */
const startMs = Date.UTC(2030, 0, 1);
const minuteOf = (time: Date): number => (time.getTime() - startMs) / minuteMs;
const hang = (): Promise<never> => new Promise(() => {});

/** The replicas of a job, which runs each minute by default. Times are in minutes. */
class Service {
  readonly runs: number[] = [];
  readonly errors: Error[] = [];
  readonly #t: TestContext;
  readonly #cluster: TestCluster;

  constructor(t: TestContext, cluster: TestCluster) {
    this.#t = t;
    this.#cluster = cluster;
  }

  get missed(): number[] {
    return this.errors.flatMap((error) =>
      error instanceof MissedRunError ? error.scheduledAt.map(minuteOf) : [],
    );
  }

  start(
    { task, ...options }: Partial<CronJobOptions> = {},
    client: Client = this.#cluster.client(),
    name = 'job',
  ): PeriodicJob {
    const job = new PeriodicJob(client, name, {
      cron: '* * * * *',
      ...options,
      task: (run) => {
        this.runs.push(minuteOf(run.scheduledAt));
        return task?.(run);
      },
    });
    const end = new AbortController();
    this.#t.after(() => end.abort());
    job
      .run({ signal: end.signal, onError: (error) => this.errors.push(error as Error) })
      .catch(() => {});
    return job;
  }
}

async function serviceOf(t: TestContext): Promise<[TestCluster, Service]> {
  const cluster = await startCluster(t, 1);
  return [cluster, new Service(t, cluster)];
}

test('a run that hangs is reported less and less often, with the times that it costs', async (t) => {
  const [cluster, service] = await serviceOf(t);
  for (const _ of [1, 2]) service.start({ task: hang });
  await cluster.advance(18 * minuteMs);
  const overdue = service.errors.filter((error) => error instanceof OverdueRunError);
  assert.deepEqual(
    overdue.map(({ runningMs }) => runningMs / minuteMs),
    [1, 2, 4, 8, 16],
  );
  assert.deepEqual(
    [service.runs, service.missed],
    [[1], Array.from({ length: 15 }, (_, at) => at + 2)],
  );
  const { lastRun, lastMissedAt } = await inspectJob(cluster.client(), 'job');
  assert.deepEqual([lastRun?.state, lastMissedAt && minuteOf(lastMissedAt)], ['running', 16]);
});

test('after maxMs a run is told to stop, and has failed', async (t) => {
  const [cluster, service] = await serviceOf(t);
  const job = service.start({
    maxMs: 5_000,
    task: ({ signal: stop }) => pause(cluster.clock, minuteMs, stop),
  });
  await cluster.advance(minuteMs + 6_000);
  assert.deepEqual(service.errors.map(String), [
    'DeadlineError: run 1 of "job" did not finish within 5000 ms',
  ]);
  assert.equal((await job.status()).lastRun?.state, 'failed');
});

test('a run that ignores maxMs loses its term before the next one starts, and other jobs keep their lease', async (t) => {
  const [cluster, service] = await serviceOf(t);
  const client = cluster.client();
  const terms: Term[] = [];
  const held: boolean[] = [];
  const task = (term: Term) => {
    held.push(...terms.map(({ lost }) => !lost.aborted));
    return terms.push(term) === 1 ? hang() : undefined;
  };
  const job = service.start({ maxMs: 5_000, task }, client);
  const others = new Service(t, cluster);
  const otherTerms = new Set<number>();
  for (const name of ['a', 'b'])
    others.start({ task: ({ token }) => otherTerms.add(token) }, client, name);
  await cluster.advance(2.5 * minuteMs);
  assert.deepEqual([service.runs, held], [[1, 2], [false]]);
  assert.ok(service.errors.length === 2 && service.errors[0] instanceof DeadlineError);
  assert.match(service.errors[0].message, /may overlap with the next run/);
  assert.match(String(service.errors[1]), /run 1 of "job" .* still running when the next/);
  await cluster.advanceUntil(job.stop());
  await cluster.advance(minuteMs);
  assert.deepEqual([others.runs.length, otherTerms.size, others.errors], [6, 2, []]);
  assert.equal((await client.leases.list()).length, 1);
  assert.equal((await job.election.candidates()).length, 0);
});

test('a job that stops leaves the queue, and the last one gives up the lease', async (t) => {
  const [cluster, service] = await serviceOf(t);
  const client = cluster.client();
  const leader = service.start();
  await cluster.advance(1_000);
  const [waiting, other] = [service.start({}, client), service.start({}, client, 'other')];
  await cluster.advance(1_000);
  await waiting.stop();
  await cluster.advance(100);
  assert.equal((await leader.election.candidates()).length, 1);
  await other.stop();
  assert.equal((await client.leases.list()).length, 1);
});

test('a failed run is retried as often as asked for, also by the next leader', async (t) => {
  const [cluster, service] = await serviceOf(t);
  const calls: string[] = [];
  const options: Partial<CronJobOptions> = {
    retries: 2,
    retryDelayMs: 10_000,
    task: ({ number, attempt, startedAt }) => {
      calls.push(`${number}.${attempt} at ${Math.round(minuteOf(startedAt) * 60)}`);
      if (number === 1 || attempt === 1) throw new Error('refused');
    },
  };
  const first = service.start(options);
  await cluster.advance(minuteMs + 1_000);
  assert.ok((await first.status()).lastRun?.retryAt);
  await first.stop();
  const second = service.start(options);
  await cluster.advance(1.5 * minuteMs);
  assert.deepEqual(calls, ['1.1 at 60', '1.2 at 70', '1.3 at 80', '2.1 at 120', '2.2 at 130']);
  assert.deepEqual([service.runs, service.errors.length], [[1, 1, 1, 2, 2], 4]);
  const { state, attempt, retryAt } = (await second.status()).lastRun ?? {};
  assert.deepEqual([state, attempt, retryAt], ['succeeded', 2, undefined]);
});

test('a paused job starts only requested runs on all replicas, and reports the times of the pause', async (t) => {
  const [cluster, service] = await serviceOf(t);
  const client = cluster.client();
  const first = service.start({ missed: 'each' });
  await cluster.advance(1.5 * minuteMs);
  service.start({ missed: 'each' });
  await pauseJob(client, 'job');
  await cluster.advance(2 * minuteMs);
  await first.stop();
  await cluster.advance(3 * minuteMs);
  assert.ok((await inspectJob(client, 'job')).pause?.at);
  assert.equal((await cluster.advanceUntil(runJobNow(client, 'job'))).number, 2);
  await cluster.advance(0.75 * minuteMs);
  assert.deepEqual([await resumeJob(client, 'job'), await resumeJob(client, 'job')], [true, false]);
  await cluster.advance(minuteMs);
  assert.deepEqual(
    [service.runs.filter(Number.isInteger), service.missed],
    [
      [1, 8],
      [2, 3, 4, 5, 6, 7],
    ],
  );
  for (const { message } of service.errors) assert.match(message, /missed: the job was paused$/);
  await assert.rejects(pauseJob(client, 'jbo'), /there is no job "jbo"/);
});

const outages = [
  [
    'a release changes the expression',
    { cron: '0 3 * * *' },
    { cron: '0 3,15 * * *' },
    180.1,
    [180],
    [],
  ],
  ['a release moves the time', { cron: '0 3 * * *' }, { cron: '0 4 * * *' }, 180.1, [], [180]],
  ['each meets three hours', { cron: '0 * * * *', missed: 'each' }, {}, 345, [180, 240, 300], []],
  ['skip meets one late run', { cron: '0 3 * * *', missed: 'skip' }, {}, 181, [180], []],
  ['skip meets two', { cron: '* * * * *', missed: 'skip' }, {}, 181.01, [], [180, 181]],
] as const;

for (const [what, before, after, backAt, runs, missed] of outages) {
  test(`no leader from just before 3:00, and ${what}`, async (t) => {
    const [cluster, service] = await serviceOf(t);
    cluster.jumpWallClock(179.9 * minuteMs - cluster.now);
    const first = service.start(before);
    await cluster.advance(1_000);
    await first.stop();
    cluster.jumpWallClock(startMs + backAt * minuteMs - cluster.clientOptions().clock.wall());
    service.start({ ...before, ...after });
    await cluster.advance(10_000);
    assert.deepEqual([service.runs, service.missed], [runs, missed]);
  });
}

test('with skip, a run that becomes due during the one before is reported instead of started', async (t) => {
  const [cluster, service] = await serviceOf(t);
  service.start({ missed: 'skip', task: () => pause(cluster.clock, minuteMs + 1_000) });
  await cluster.advance(5.5 * minuteMs);
  assert.deepEqual(
    [service.runs, service.missed],
    [
      [1, 3, 5],
      [2, 4],
    ],
  );
});

test('whenever a job is stopped around its time, one replica runs it', async (t) => {
  for (let ms = -2; ms <= 20; ms += 2) {
    await using cluster = await createTestCluster({ networkDelayMs: 2 });
    const service = new Service(t, cluster);
    const first = service.start();
    await cluster.advance(1_000);
    service.start();
    await cluster.advance(minuteMs + ms - cluster.now);
    await cluster.advanceUntil(first.stop());
    await cluster.advance(5_000);
    assert.deepEqual([service.runs, service.errors], [[1], []], `${ms} ms`);
  }
});

test('an onError that throws neither stops the job nor hides the failed run', async (t) => {
  const warnings = warningsOf(t);
  const cluster = await startCluster(t, 1);
  const job = new PeriodicJob(cluster.client(), 'job', {
    everyMs: 1_000,
    task: () => Promise.reject(new Error('refused')),
  });
  const running = job.run({ onError: () => assert.fail('the hook is broken') });
  await cluster.advance(1_500);
  const { lastRun } = await job.status();
  assert.deepEqual([lastRun?.number, lastRun?.state], [2, 'failed']);
  assert.match(warnings.join(), /refused.*the hook is broken/);
  await Promise.all([job.stop(), running]);
});

for (const runs of [1, 2]) {
  test(`each time runs after the record of ${runs} runs is deleted`, async (t) => {
    const [cluster, service] = await serviceOf(t);
    service.start();
    await cluster.advance((runs + 0.5) * minuteMs);
    await cluster.client().delete('job.last-run');
    await cluster.advance((4 - runs) * minuteMs);
    assert.deepEqual([service.runs, service.errors], [[1, 2, 3, 4], []]);
  });
}

for (const isSeen of [true, false]) {
  test(`a pause costs its own times alone, if a leader has seen ${isSeen ? 'its start' : 'nothing of it'}`, async (t) => {
    const [cluster, service] = await serviceOf(t);
    const job = service.start({ missed: 'each' });
    await cluster.advance(1.5 * minuteMs);
    if (!isSeen) await job.stop();
    await job.pause();
    await cluster.advance(1_000);
    await job.stop();
    await cluster.advance(2 * minuteMs);
    await job.resume();
    await cluster.advance(2 * minuteMs);
    service.start({ missed: 'each' });
    await cluster.advance(1_000);
    assert.deepEqual(
      [service.runs, service.missed],
      [
        [1, 4, 5],
        [2, 3],
      ],
    );
  });
}

test('after a run has lost the leadership by maxMs, the next one waits for handoverDelayMs', async (t) => {
  const [cluster, service] = await serviceOf(t);
  const times: number[] = [];
  const task = (term: Term) => {
    if (service.runs.length > 1) return times.push(cluster.now);
    term.lost.addEventListener('abort', () => times.push(cluster.now));
    return hang();
  };
  for (const _ of [1, 2]) service.start({ maxMs: 45_000, handoverDelayMs: 15_000, task });
  await cluster.advance(2.5 * minuteMs);
  const [lostAt = 0, nextAt = 0] = times;
  assert.equal(Math.round((nextAt - lostAt) / 1_000), 15);
});

test('a retry that is more than startWithinMs late is reported, and does not start', async (t) => {
  const [cluster, service] = await serviceOf(t);
  const job = service.start({ cron: '1 * * * *', retries: 3, task: () => assert.fail('broken') });
  await cluster.advance(minuteMs + 1_000);
  await job.pause();
  await cluster.advance(11 * minuteMs);
  await job.resume();
  await cluster.advance(minuteMs);
  assert.deepEqual(service.runs, [1]);
  assert.match(String(service.errors.at(-1)), /run 1 of "job" will not be retried/);
});

test('after a restore, the runs since the backup are reported, and do not start again', async (t) => {
  const [cluster, service] = await serviceOf(t);
  const client = cluster.client();
  service.start({ missed: 'each' }, client);
  await cluster.advance(1.5 * minuteMs);
  const backup = await client.get('job.last-run');
  await cluster.advance(2 * minuteMs);
  await client.put('job.last-run', backup?.value ?? '');
  reportReplacedStore(client);
  await cluster.advance(minuteMs);
  assert.deepEqual(
    [service.runs, service.missed],
    [
      [1, 2, 3, 4],
      [2, 3],
    ],
  );
  assert.match(String(service.errors.at(-1)), /restored from a backup/);
});

test('a failure that an outage kept from being stored is retried by the next term of the process', async (t) => {
  const [cluster, service] = await serviceOf(t);
  const task = (): void => {
    if (service.runs.length > 1) return;
    cluster.kill('a');
    throw new Error('broken');
  };
  service.start({ cron: '1 * * * *', retries: 1, task });
  await cluster.advance(minuteMs + 15_000);
  cluster.restart('a');
  await cluster.advance(minuteMs);
  assert.deepEqual([service.runs, service.missed], [[1, 1], []]);
});

test('after briefly losing its permissions, a leader obeys a pause, a resume and a request', async (t) => {
  const [cluster, service] = await serviceOf(t);
  const client = cluster.client();
  let isDenied = true;
  const denial = (): never => {
    throw new DeniedError('permission_denied', 'permission denied', {});
  };
  const [get, watch] = [client.get.bind(client), client.watch.bind(client)];
  t.mock.method(client, 'get', async (...words: Parameters<typeof get>) =>
    isDenied ? denial() : get(...words),
  );
  t.mock.method(client, 'watch', (request: Parameters<typeof watch>[0]) =>
    isDenied ? denial() : watch(request),
  );
  service.start({}, client);
  await cluster.advance(3_000);
  isDenied = false;
  await cluster.advance(1.5 * minuteMs);
  const operator = cluster.client();
  await pauseJob(operator, 'job');
  await cluster.advance(2 * minuteMs);
  await resumeJob(operator, 'job');
  await cluster.advance(minuteMs);
  assert.deepEqual(service.runs, [1, 4]);
  assert.equal((await cluster.advanceUntil(runJobNow(operator, 'job'))).number, 3);
});

test('a run is retried whatever it has thrown', async (t) => {
  const [cluster, service] = await serviceOf(t);
  const thrown = [Object.assign(new Error(), { message: { code: 1 } }), Object.create(null)];
  const task = () => (thrown.length === 0 ? undefined : Promise.reject(thrown.pop()));
  service.start({ retries: 2, task });
  await cluster.advance(1.5 * minuteMs);
  assert.deepEqual([service.runs, service.errors.length], [[1, 1, 1], 2]);
});
