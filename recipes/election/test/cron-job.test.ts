import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Client, DeadlineError, InvalidError, pause } from '@lockstep/client';
import {
  type CronJobOptions,
  type JobContext,
  MissedRunError,
  PeriodicJob,
  runJobNow,
} from '@lockstep/election';
import type { TestCluster } from '@lockstep/server/testing';
import { cuttableClient, startCluster } from '../../../test/support/contests/contenders.ts';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { HostClock } from '../../../test/support/time/host-clock.ts';
import { present } from '../../../test/support/versions.ts';
import type { ContextTask } from '../src/jobs/task-types.ts';

const minuteMs = 60_000;
const startMs = Date.UTC(2030, 0, 1); // The wall clock of a new test cluster.

interface Log {
  readonly runs: { readonly by: string; readonly at: number; readonly run: JobContext }[];
  readonly errors: unknown[];
}

const newLog = (): Log => ({ runs: [], errors: [] });

interface Replica {
  readonly client: Client;
  readonly running: Promise<void>;
  /** Stops the job, as a SIGTERM handler does. */
  stop(): void;
  /** Stops and continues the process, as SIGSTOP and SIGCONT do. */
  pause(is: boolean): void;
}

function startReplica(
  t: TestContext,
  cluster: TestCluster,
  log: Log,
  options: Partial<CronJobOptions> & {
    readonly by?: string;
    readonly aheadMs?: number;
    readonly onReport?: (cutOff: (is: boolean) => void) => void;
  } = {},
): Replica {
  const { by = 'a', aheadMs = 0, onReport, task, ...job } = options;
  const clock = new HostClock(cluster.clientOptions().clock, aheadMs);
  const { client, cutOff } = cuttableClient(cluster, undefined, present, { clock });
  const nightly = new PeriodicJob(client, 'nightly', {
    cron: '* * * * *',
    ...job,
    task: async (run) => {
      log.runs.push({ by, at: cluster.now, run });
      await task?.(run);
    },
  });
  const end = new AbortController();
  t.after(() => end.abort());
  const onError = (error: unknown): void => {
    log.errors.push(error);
    if (error instanceof MissedRunError) onReport?.(cutOff);
  };
  const running = nightly.run({ signal: end.signal, onError });
  running.catch(() => {});
  const pause = (is: boolean): void => {
    cutOff(is);
    clock.pause(is);
  };
  return { client, running, stop: () => end.abort(), pause };
}

function scheduledTimes({ runs }: Log): string[] {
  return runs.map(({ run }) => run.scheduledAt.toISOString());
}

function missedTimes({ errors }: Log, wasStarted: boolean): string[] {
  return errors
    .filter((error) => error instanceof MissedRunError)
    .filter((error) => error.wasStarted === wasStarted)
    .flatMap(({ scheduledAt }) => scheduledAt.map((time) => time.toISOString()));
}

function minutes(from: number, to: number): string[] {
  const count = to - from + 1;
  return Array.from({ length: count }, (_, at) =>
    new Date(startMs + (from + at) * minuteMs).toISOString(),
  );
}

test('a cron job runs at the time of day in its time zone, also after a clock change', async (t) => {
  const cluster = await startCluster(t, 1);
  cluster.jumpWallClock(Date.UTC(2030, 2, 30, 1, 59) - startMs); // Summer time begins on March 31.
  const log = newLog();
  startReplica(t, cluster, log, { cron: '0 3 * * *', timeZone: 'Europe/Berlin' });
  await cluster.advance(2 * minuteMs);
  cluster.jumpWallClock(Date.UTC(2030, 2, 31, 0, 59) - Date.UTC(2030, 2, 30, 2, 1));
  await cluster.advance(2 * minuteMs);
  assert.deepEqual(scheduledTimes(log), ['2030-03-30T02:00:00.000Z', '2030-03-31T01:00:00.000Z']);
  const [first, second] = log.runs.map(({ run }) => run);
  assert.deepEqual([first?.number, first?.lastStartedAt], [1, undefined]);
  assert.deepEqual([second?.number, second?.lastStartedAt], [2, first?.startedAt]);
  assert.deepEqual(log.errors, []);
});

test('a cron job does not repeat a run when the next leader has a slower clock', async (t) => {
  const cluster = await startCluster(t, 1);
  const log = newLog();
  const first = startReplica(t, cluster, log, { by: 'fast', aheadMs: 5_000 });
  await cluster.advance(55_500);
  first.stop();
  await first.running;
  startReplica(t, cluster, log, { by: 'slow', aheadMs: -5_000 });
  await cluster.advance(minuteMs + 10_000);
  assert.deepEqual(scheduledTimes(log), minutes(1, 2));
  assert.deepEqual(
    log.runs.map(({ by }) => by),
    ['fast', 'slow'],
  );
});

for (const [missed, started] of [
  [undefined, minutes(201, 201)],
  ['latest', minutes(201, 201)],
  ['each', minutes(199, 201)],
  ['skip', []],
] as const) {
  test(`after an outage, a cron job with missed: ${missed} starts ${started.length} of 3 recent runs, and reports all others`, async (t) => {
    const cluster = await startCluster(t, 1);
    const log = newLog();
    const options = {
      startWithinMs: 3 * minuteMs,
      ...(missed === undefined ? {} : { missed }),
    };
    const first = startReplica(t, cluster, log, options);
    await cluster.advance(minuteMs + 1_000);
    first.stop();
    await first.running;
    cluster.jumpWallClock(200 * minuteMs);
    await cluster.advance(10_000);
    startReplica(t, cluster, log, options);
    await cluster.advance(10_000);
    assert.deepEqual(missedTimes(log, false), minutes(2, 201 - started.length));
    assert.deepEqual(scheduledTimes(log), [...minutes(1, 1), ...started]);
    assert.match(
      String(log.errors[0]),
      new RegExp(
        `${200 - started.length} runs of "nightly" scheduled from 2030-01-01T00:02:00.000Z to .* were missed`,
      ),
    );
    await cluster.advance(minuteMs);
    assert.equal(scheduledTimes(log).at(-1), minutes(202, 202)[0]);
  });
}

test('after a slow run, a cron job starts one run for all that were due', async (t) => {
  const cluster = await startCluster(t, 1);
  const log = newLog();
  const { clock } = cluster.clientOptions();
  const task: ContextTask = ({ number }) =>
    number === 2 ? pause(clock, 5.5 * minuteMs) : undefined;
  startReplica(t, cluster, log, { task });
  await cluster.advance(10 * minuteMs + 1_000);
  assert.deepEqual(scheduledTimes(log), [...minutes(1, 2), ...minutes(7, 10)]);
  assert.deepEqual(missedTimes(log, false), minutes(3, 6));
});

test('a job that was switched off for months reports its missed runs once', async (t) => {
  const cluster = await startCluster(t, 1);
  const log = newLog();
  const first = startReplica(t, cluster, log);
  await cluster.advance(minuteMs + 1_000);
  first.stop();
  await first.running;
  cluster.jumpWallClock(90 * 24 * 60 * minuteMs);
  startReplica(t, cluster, log);
  await cluster.advance(10_000);
  assert.equal(log.errors.length, 1);
  assert.match(String(log.errors[0]), /more than 1000 runs of "nightly" scheduled since/);
  assert.equal(log.runs.length, 2);
});

test('a missed cron run is reported once if the leader is disconnected at that moment', async (t) => {
  const cluster = await startCluster(t, 1);
  const log = newLog();
  const first = startReplica(t, cluster, log);
  await cluster.advance(minuteMs + 1_000);
  first.stop();
  await first.running;
  cluster.jumpWallClock(12 * minuteMs);
  const onReport = async (cutOff: (is: boolean) => void): Promise<void> => {
    cutOff(true);
    await pause(cluster.clientOptions().clock, minuteMs);
    cutOff(false);
  };
  startReplica(t, cluster, log, { onReport });
  await cluster.advance(3 * minuteMs);
  const missed = missedTimes(log, false);
  assert.deepEqual(missed, minutes(2, missed.length + 1));
});

test('the next leader reports an interrupted cron run, and does not repeat it', async (t) => {
  const cluster = await startCluster(t, 1);
  const log = newLog();
  const long: ContextTask = ({ signal: stop }) =>
    new Promise((resolve) => stop.addEventListener('abort', () => resolve()));
  const first = startReplica(t, cluster, log, { task: long });
  await cluster.advance(minuteMs + 1_000);
  first.pause(true);
  startReplica(t, cluster, log, { by: 'b' });
  await cluster.advance(minuteMs);
  assert.deepEqual(scheduledTimes(log), minutes(1, 2));
  assert.deepEqual(missedTimes(log, true), minutes(1, 1));
  assert.match(
    String(log.errors[0]),
    /the run of "nightly" scheduled for .* started, but no result was recorded/,
  );
});

test('a cron run that finishes after SIGTERM is not reported; one that throws the reason is', async (t) => {
  for (const isComplete of [true, false]) {
    const cluster = await startCluster(t, 1);
    const log = newLog();
    const task: ContextTask = async ({ signal: stop }) => {
      await new Promise<void>((resolve) => stop.addEventListener('abort', () => resolve()));
      if (!isComplete) stop.throwIfAborted();
    };
    const first = startReplica(t, cluster, log, { task });
    await cluster.advance(minuteMs + 1_000);
    first.stop();
    await first.running;
    startReplica(t, cluster, log);
    await cluster.advance(10_000);
    assert.deepEqual([log.runs.length, log.errors.length], [1, isComplete ? 0 : 1]);
  }
});

test('a cron job continues the count of a periodic job, and starts anew when its expression changes', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  await client.put('nightly.last-run', JSON.stringify({ number: 7, startedAt: startMs }));
  const log = newLog();
  const first = startReplica(t, cluster, log);
  await cluster.advance(minuteMs + 1_000);
  first.stop();
  await first.running;
  cluster.jumpWallClock(30 * minuteMs);
  startReplica(t, cluster, log, { cron: '*/5 * * * *' });
  await cluster.advance(5 * minuteMs);
  assert.deepEqual(scheduledTimes(log), [...minutes(1, 1), ...minutes(35, 35)]);
  assert.deepEqual(
    log.runs.map(({ run }) => run.number),
    [8, 9],
  );
  assert.deepEqual(missedTimes(log, false), minutes(2, 31), 'the times of the old expression');
  const record = JSON.parse((await client.get('nightly.last-run'))?.value ?? '');
  assert.equal(record.number, 9);
  assert.equal(new Date(record.startedAt).getTime(), log.runs[1]?.run.startedAt.getTime());
});

test('a cron job reports a record from the future', async (t) => {
  const cluster = await startCluster(t, 1);
  const log = newLog();
  const first = startReplica(t, cluster, log);
  await cluster.advance(minuteMs + 1_000);
  first.stop();
  await first.running;
  cluster.jumpWallClock(-60 * minuteMs);
  startReplica(t, cluster, log);
  await cluster.advance(10 * minuteMs);
  assert.equal(log.runs.length, 1);
  assert.equal(log.errors.length, 1);
  assert.match(String(log.errors[0]), /one host's clock is wrong/);
});

test('an undefined cron expression beside everyMs makes a periodic job', async (t) => {
  const cluster = await startCluster(t, 1);
  const log = newLog();
  startReplica(t, cluster, log, { everyMs: 25_000, cron: undefined });
  await cluster.advance(minuteMs);
  const secondsAfterFirst = log.runs.map(({ at }) => Math.round((at - log.runs[0].at) / 1000));
  assert.deepEqual(secondsAfterFirst, [0, 25, 50]);
  assert.deepEqual(log.errors, []);
});

test('a cron job refuses invalid options', async (t) => {
  const client = (await startCluster(t, 1)).client();
  const task = (): void => {};
  for (const [options, message] of [
    [{ cron: '0 3 * *' }, /cron "0 3 \* \*"/],
    [{ cron: '0 0 31 2 *' }, /never matches any date/],
    [{ cron: '2030-01-01T00:00:00' }, /a cron expression, not a date/],
    [{ cron: '0 3 * * *', timeZone: 'Europe/Atlantis' }, /timeZone "Europe\/Atlantis"/],
    [{ cron: '0 3 * * *', startWithinMs: 0 }, /startWithinMs is 0/],
    [
      { cron: '0 3 * * *', missed: 'all' as 'each' },
      /missed is "all"; it must be 'latest', 'each' or 'skip'/,
    ],
    [{ cron: '0 3 * * *', everyMs: 1 as unknown as undefined }, /cannot be used together/],
  ] as const) {
    assert.throws(
      () => new PeriodicJob(client, 'nightly', { ...options, task }),
      (error) => error instanceof InvalidError && message.test(error.message),
    );
  }
});

for (const seed of seedsToRun([1, 2, 3])) {
  test(`three replicas run each cron run once or report it, under kills and pauses (seed ${seed})`, async (t) => {
    const cluster = await startCluster(t, 1, seed);
    await cluster.advance(10_000);
    const { clock } = cluster.clientOptions();
    const upTo = (ms: number): number => Math.floor(clock.random() * ms);
    const log = newLog();
    const finished: string[] = [];
    const options = { startWithinMs: 2 * minuteMs, missed: 'each' } as const;
    const start = (by: string): Replica => {
      const task: ContextTask = async ({ signal: stop, scheduledAt }) => {
        await pause(clock, upTo(15_000), stop);
        stop.throwIfAborted();
        finished.push(scheduledAt.toISOString());
      };
      return startReplica(t, cluster, log, { ...options, by, aheadMs: upTo(8_000) - 4_000, task });
    };
    const replicas = ['a', 'b', 'c'].map(start);
    await cluster.advance(10_000);
    const requests = { answered: 0, withdrawn: 0, unknown: 0 };
    const request = async (): Promise<void> => {
      try {
        await runJobNow(cluster.client(), 'nightly', { timeoutMs: 1 + upTo(30_000) });
        requests.answered++;
      } catch (error) {
        if (error instanceof DeadlineError) requests.withdrawn++;
        else requests.unknown++;
      }
    };
    const ticks = 120;
    while (cluster.now < (ticks - 10) * minuteMs) {
      const at = upTo(replicas.length);
      const replica = replicas[at];
      const fault = upTo(10);
      if (upTo(3) < 1) void request();
      if (fault < 4) {
        replica?.pause(true); // Killed: it never continues.
        await cluster.advance(upTo(30_000));
        replicas[at] = start(`${at} from ${cluster.now}`);
      } else if (fault < 9) {
        replica?.pause(true);
        await cluster.advance(upTo(40_000));
        replica?.pause(false);
      } else {
        cluster.cutClients();
        await cluster.advance(upTo(10 * minuteMs));
        cluster.restoreClients();
      }
      await cluster.advance(upTo(60_000));
    }
    await cluster.advance(ticks * minuteMs + 30_000 - cluster.now);
    const started = scheduledTimes(log);
    const missed = missedTimes(log, false);
    const interrupted = missedTimes(log, true);
    t.diagnostic(
      `${started.length} runs, ${interrupted.length} interrupted, ${missed.length} missed`,
    );
    assert.equal(new Set(started).size, started.length, 'no run is started twice');
    assert.deepEqual(
      missed.filter((time) => started.includes(time)),
      [],
      'no missed run is started',
    );
    const outcomes = [...new Set([...finished, ...missed, ...interrupted])].sort();
    const isScheduled = (time: string): boolean => time.endsWith(':00.000Z');
    assert.deepEqual(outcomes.filter(isScheduled), minutes(1, ticks));
    const requested = outcomes.filter((time) => !isScheduled(time)).length;
    const { answered, unknown } = requests;
    t.diagnostic(`${requested} runs on request: ${JSON.stringify(requests)}`);
    assert.ok(answered > 0 && requested >= answered && requested <= answered + unknown);
  });
}
