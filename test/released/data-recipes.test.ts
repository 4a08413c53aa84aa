/** Tests that the recipes of this version work with records that a released version stored. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { describe, test } from 'node:test';
import { Counter, Session } from '@lockstep/client';
import {
  Election,
  inspectJob,
  type JobResult,
  listJobs,
  MissedRunError,
  PeriodicJob,
} from '@lockstep/election';
import { LimitMismatchError, Mutex, RwLock, Semaphore } from '@lockstep/locks';
import { Barrier, Countdown, DoubleBarrier, Group } from '@lockstep/rendezvous';
import { compareAnswers, endLeases, expectedOf, openMember } from './data/stored-member.ts';
import { pauseReason, resizedLimits, retriedJob } from './data/stored-values.ts';
import { releases, releasesSince } from './releases.ts';

/** Without a timeout, a test would wait forever for a missing record. */
const limit = { timeout: 20_000 };

for (const release of releases) {
  describe(`data of ${release}`, () => {
    test('a stored lock excludes new processes until its lease expires', limit, async (t) => {
      const { client } = await openMember(t, release);
      const session = await Session.open(client);
      const nightly = new Mutex(session, 'locks/nightly');
      const catalog = new RwLock(session, 'locks/catalog');
      const prices = new RwLock(session, 'locks/prices');
      const gpu = new Semaphore(session, 'locks/gpu', { limit: 4 });
      for (const lock of [nightly, catalog.read, catalog.write, prices.write, gpu]) {
        assert.equal(await lock.tryAcquire(), undefined, lock.name);
      }
      // The stored writer has downgraded its lock, so other readers are admitted.
      const reading = await prices.read.tryAcquire();
      assert.equal(await reading?.release(), true);
      const other = new Semaphore(session, 'locks/gpu', { limit: 5 });
      await assert.rejects(other.tryAcquire(), LimitMismatchError);

      await endLeases(client, session.leaseId);
      for (const lock of [nightly, catalog.write, prices.write, gpu]) {
        assert.ok((await lock.tryAcquire()) !== undefined, lock.name);
      }
    });

    test(
      'a stored leader keeps its term until its lease expires, and a periodic job continues its count',
      limit,
      async (t) => {
        const { client } = await openMember(t, release);
        const session = await Session.open(client);
        const election = new Election(client, 'elections/billing', { value: 'new:8080' });
        const leader = await election.leader();
        assert.deepEqual([leader?.value, leader?.identity], ['host-1:8080', 'host-1']);
        const last = JSON.parse((await client.get('jobs/cleanup.last-run'))?.value ?? '');

        await endLeases(client, session.leaseId);
        const term = await election.campaign();
        await term.resign();
        const over = new AbortController();
        await new PeriodicJob(client, 'jobs/cleanup', {
          everyMs: 1,
          task: ({ number, lastStartedAt }) => {
            assert.deepEqual([number, lastStartedAt?.getTime()], [2, last.startedAt]);
            over.abort();
          },
        }).run({ signal: over.signal, onError: (error) => assert.fail(String(error)) });
      },
    );

    test('stored barriers, countdowns, groups and counters continue', limit, async (t) => {
      const { client } = await openMember(t, release);
      const session = await Session.open(client);
      const closed = await new Barrier(client, 'meet/release').inspect();
      assert.deepEqual([closed?.identity, closed?.metadata], ['host-1', { version: 'v2' }]);

      const shards = new Countdown(client, 'meet/shards');
      assert.equal(await shards.count(), 2);
      assert.equal(await shards.countDown('shard-1'), 2, 'the released version has counted it');
      assert.equal(await shards.countDown('shard-2'), 1);

      const workers = await new Group<{ shard: string }>(client, 'meet/workers').members();
      const found = workers.map(({ id, value }) => [id, value.shard]);
      assert.deepEqual(found, [
        ['worker-1', 'shard of worker-1'],
        ['worker-2', 'shard of worker-2'],
      ]);
      assert.equal(await new Counter(client, 'counter').add(1), 42);

      const enter = (name: string, id: string, count: number) =>
        new DoubleBarrier(session, name, { id, count }).enter({ timeoutMs: 5_000 });
      await assert.rejects(
        enter('meet/start', 'host-2', 2),
        /"host-1" entered .* with a count of 3/,
      );
      await endLeases(client, session.leaseId);
      // The released version stored a round in progress.
      const visits = await Promise.all([
        enter('meet/phase', 'host-3', 2),
        enter('meet/phase', 'host-4', 2),
      ]);
      await Promise.all(visits.map((visit) => visit.leave()));
    });
  });
}

for (const release of releasesSince('1.0.0')) {
  test(
    `jobs of ${release} keep their results, and the next leader reports the run that was interrupted`,
    limit,
    async (t) => {
      const { client, signal } = await openMember(t, release);
      const { lastRun } = await inspectJob(client, 'jobs/report');
      assert.deepEqual([lastRun?.state, lastRun?.error], ['failed', 'the printer is off']);
      await endLeases(client);
      const numbers: number[] = [];
      const job = new PeriodicJob(client, 'jobs/export', {
        everyMs: 30 * 24 * 3_600_000,
        task: ({ number }) => void numbers.push(number),
      });
      const reported = await new Promise((onError, reject) => {
        job.run({ signal, onError }).catch(reject);
      });
      assert.ok(reported instanceof MissedRunError, String(reported));
      await job.runNow();
      await job.stop();
      assert.deepEqual(numbers, [2]);
    },
  );
}

for (const release of releasesSince('1.1.0')) {
  describe(`jobs of ${release}`, () => {
    test('a stored pause holds the next leader until the job is resumed', limit, async (t) => {
      const { client, signal } = await openMember(t, release);
      const { pause } = await inspectJob(client, 'jobs/paused');
      assert.equal(pause?.by, 'ann');
      await endLeases(client);
      const runs = new EventEmitter();
      const job = new PeriodicJob(client, 'jobs/paused', {
        everyMs: 1,
        task: ({ number }) => void runs.emit('run', number),
      });
      job.run({ signal }).catch((error) => runs.emit('error', error));
      for (const expected of [2, 3]) {
        const [{ number }] = await Promise.all([job.runNow(), once(runs, 'run')]);
        assert.equal(number, expected, 'no scheduled run starts during the pause');
      }
      const [[number], wasPaused] = await Promise.all([once(runs, 'run'), job.resume()]);
      assert.deepEqual([number, wasPaused], [4, true]);
      await job.stop();
    });

    test('the next leader makes the retry that was pending', limit, async (t) => {
      const { client, signal } = await openMember(t, release, retriedJob.retryDelayMs);
      const { lastRun } = await inspectJob(client, 'jobs/retried');
      assert.deepEqual(
        [lastRun?.state, lastRun?.error, lastRun?.attempt],
        ['failed', 'no mail', 2],
      );
      await endLeases(client);
      const retry = await new Promise((resolve, onError) => {
        new PeriodicJob(client, 'jobs/retried', {
          ...retriedJob,
          task: ({ number, attempt, scheduledAt }) => resolve([number, attempt, scheduledAt]),
        })
          .run({ signal, onError })
          .catch(onError);
      });
      assert.deepEqual(retry, [1, 3, lastRun?.scheduledAt]);
    });
  });
}

/** Returns `3 failed: no report`, or `paused` for times without a run. */
function lineOf(result: JobResult): string {
  if (!('number' in result)) return result.state;
  const line = `${result.number} ${result.state}`;
  return result.state === 'failed' ? `${line}: ${result.error}` : line;
}

for (const release of releasesSince('1.2.0')) {
  describe(`histories of ${release}`, () => {
    test('the next leader of a job continues its stored history', limit, async (t) => {
      const { client, signal } = await openMember(t, release);
      await endLeases(client);
      const job = new PeriodicJob(client, 'jobs/history', { everyMs: 200, task: () => {} });
      // The leader reports the interrupted run.
      await new Promise((onError, reject) => job.run({ signal, onError }).catch(reject));
      await job.stop();
      const { history = [] } = await inspectJob(client, 'jobs/history');
      const stored = history.toReversed().slice(0, 3);
      assert.deepEqual(stored.map(lineOf), ['1 succeeded', '2 failed: no report', '3 interrupted']);
      const failed = stored.find((result) => result.state === 'failed');
      assert.deepEqual([failed?.host, failed?.cause], ['host-1', 'the disk is full']);
    });

    test('a history has the time that a pause has left out', async (t) => {
      const { client } = await openMember(t, release);
      const { history: [last] = [] } = await inspectJob(client, 'jobs/minutely');
      assert.equal(last?.state, 'paused');
      assert.deepEqual(
        [last.reason, last.count, last.scheduledAt.getTime() % 60_000],
        ['paused', 1, 0],
      );
    });

    test('the next leader retries the run that was in progress', limit, async (t) => {
      const { client, signal } = await openMember(t, release);
      await endLeases(client);
      const retry = await new Promise((resolve, onError) => {
        new PeriodicJob(client, 'jobs/interrupted', {
          ...retriedJob,
          retryDelayMs: 1,
          task: ({ number, attempt }) => resolve([number, attempt]),
        })
          .run({ signal, onError })
          .catch(onError);
      });
      assert.deepEqual(retry, [1, 2]);
    });

    test('a command under "lock --once-within" is a job with its results', async (t) => {
      const { client } = await openMember(t, release);
      const job = (await listJobs(client)).find(({ name }) => name === 'jobs/command');
      assert.equal(job?.schedule?.kind, 'command');
      const runs = job.history?.filter((result) => 'number' in result).map(lineOf);
      assert.match(runs?.join('; ') ?? '', /^2 failed: .*\b3; 1 succeeded$/);
    });

    test('a program may declare each limit that a semaphore has had', async (t) => {
      const { client } = await openMember(t, release);
      const tryWith = (limit: number) =>
        new Semaphore(client, 'locks/resized', { limit }).tryAcquire();
      for (const limit of resizedLimits)
        assert.equal(await (await tryWith(limit))?.release(), true);
      await assert.rejects(tryWith(4), LimitMismatchError);
    });
  });
}

for (const release of releasesSince('1.4.0')) {
  describe(`unfinished runs stored by ${release}`, () => {
    test('commands print the released status of the jobs', async (t) => {
      const { member } = await openMember(t, release, 0, 'jobs');
      assert.deepEqual(await compareAnswers(member, expectedOf(release, 'jobs').answers), []);
    });

    test('a claim names the host whose task has outlived its lease', async (t) => {
      const { client } = await openMember(t, release, 0, 'jobs');
      assert.equal((await inspectJob(client, 'jobs/claimed')).blockedBy, 'host-1');
    });

    test('an attempt that a shutdown has cut off uses no retry', limit, async (t) => {
      const { client, signal } = await openMember(t, release, 0, 'jobs');
      await endLeases(client);
      const attempts: number[] = [];
      await new Promise<void>((resolve, reject) => {
        new PeriodicJob(client, 'jobs/stopping', {
          ...retriedJob,
          retryDelayMs: 1,
          task: ({ attempt }) => {
            if (attempts.push(attempt) <= retriedJob.retries) throw new Error('no mail');
            resolve();
          },
        })
          .run({ signal, onError: () => {} })
          .catch(reject);
      });
      assert.deepEqual(attempts, [2, 3, 4]);
    });
  });
}

for (const release of releasesSince('2.0.0')) {
  test(`a job that ${release} has paused keeps the reason`, async (t) => {
    const { client } = await openMember(t, release);
    assert.equal((await inspectJob(client, 'jobs/paused')).pause?.reason, pauseReason);
  });
}
