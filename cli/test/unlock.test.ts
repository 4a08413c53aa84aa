import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { describe, test } from 'node:test';
import { PeriodicJob } from '@lockstep/election';
import { Mutex, Semaphore } from '@lockstep/locks';
import { MemberWithCli } from '../../test/support/members/member-with-cli.ts';

describe('unlock', () => {
  const member = new MemberWithCli();

  test('shows the holder with its process, and takes the lock only when it is confirmed', async () => {
    const mutex = new Mutex(member.client, 'a');
    const lock = await mutex.acquire();
    const asked = await member.at('unlock', 'a');
    assert.match(
      asked.stderr,
      new RegExp(
        `held by \\S+ pid ${process.pid}, token ${lock.token}.*\\n.*may still be running.*\\n.*--holder ${lock.token} --yes`,
      ),
    );
    assert.deepEqual([asked.exitCode, lock.lost.aborted], [1, false]);
    const released = once(lock.lost, 'abort').then(() => lock.release());
    const { stdout, exitCode } = await member.at('unlock', 'a', '--yes');
    await released;
    assert.match(stdout.toString(), /has stopped/);
    assert.equal(exitCode, 0);
    assert.equal((await member.at('unlock', 'a')).stdout.toString(), 'the lock "a" is free\n');
  });

  test('names the leader of a job that has the name of the lock, or the holder of its claim', async (t) => {
    const runs = new EventEmitter();
    const hasStarted = once(runs, 'run');
    const options = { everyMs: 3_600_000, identity: 'host-1', task: () => void runs.emit('run') };
    const job = new PeriodicJob(member.client, 'report', options);
    const running = job.run();
    t.after(() => Promise.all([job.stop(), running]));
    await hasStarted;
    const { stderr } = await member.at('unlock', 'report', '--yes');
    assert.match(stderr, /^lockstep: a job or election with this name is led by host-1.*\n$/);
    for (const [value, holder] of [
      ['host-0', 'host-0'],
      ['', 'a replica running Lockstep 1.3'],
    ] as const) {
      await member.client.put('report.candidates/claims/1', value);
      const blocked = new RegExp(`blocked(:| because) ${holder} lost leadership`);
      assert.match((await member.at('unlock', 'report')).stderr, blocked);
      assert.match((await member.at('jobs', 'report')).stdout.toString(), blocked);
    }
  });

  test('takes a permit only from the holder with the token', async () => {
    const permits = new Semaphore(member.client, 'b', { limit: 2 });
    const [first, second] = [await permits.acquire(), await permits.acquire()];
    for (const [words, fault] of [
      [[], /several holders/],
      [['--holder', '1'], /no holder with token 1/],
    ] as const) {
      const { stderr, exitCode } = await member.at('unlock', 'b', '--yes', ...words);
      assert.match(stderr, fault);
      assert.equal(exitCode, 1);
    }
    const released = once(second.lost, 'abort').then(() => second.release());
    const { stdout } = await member.at(
      'unlock',
      'b',
      '--yes',
      '--holder',
      String(second.token),
      '-w',
      'json',
    );
    await released;
    assert.equal(JSON.parse(stdout.toString()).outcome, 'stopped');
    assert.equal(await first.release(), true);
  });
});
