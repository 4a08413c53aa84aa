import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { Auth, Client } from '@lockstep/client';
import { inspectJob, type JobTask, PeriodicJob } from '@lockstep/election';
import { CommandedMember } from '../../test/support/commanded-member.ts';
import { rowsOf } from './support/outcomes.ts';

describe('jobs', () => {
  const member = new CommandedMember();

  async function show(...args: string[]): Promise<string> {
    const { stdout, stderr, exitCode } = await member.at('jobs', ...args);
    assert.deepEqual([stderr, exitCode], ['', 0]);
    return stdout.toString();
  }

  /** Runs a job until the end of the test. Resolves when its first run has ended. */
  async function start(t: TestContext, name: string, task: JobTask): Promise<PeriodicJob> {
    const options = { everyMs: 3_600_000, identity: 'host-1', task };
    const job = new PeriodicJob(member.client, name, options);
    const running = job.run({ onError: () => {} });
    t.after(() => Promise.all([job.stop(), running]));
    const record = member.client.watch({ key: `${name}.last-run`, initial: true });
    for await (const _ of record) {
      if ((await inspectJob(member.client, name)).lastRun?.endedAt !== undefined) break;
    }
    return job;
  }

  test('without jobs, jobs prints that there are none', async () => {
    assert.equal(await show(), 'there are no jobs\n');
    assert.equal(await show('mail/'), 'there is no job whose name begins with "mail/"\n');
    assert.equal(await show('-w', 'json'), '[]\n');
  });

  test('jobs prints the next and the last run and the leader of each job, and ignores other keys', async (t) => {
    await member.client.put('notes.last-run', 'yesterday');
    await member.client.put('.last-run', '{}');
    await member.client.put('far.last-run', JSON.stringify({ number: 1, startedAt: 1e300 }));
    const stopped = await start(t, 'cleanup', () => {});
    await stopped.stop();
    await start(t, 'mail/send', () => {
      throw new Error('smtp\nis down');
    });
    const [cleanup, mail, ...others] = JSON.parse(await show('-w', 'json'));
    assert.deepEqual(others, []);
    assert.deepEqual([cleanup.name, cleanup.leader], ['cleanup', null]);
    assert.deepEqual([cleanup.lastRun.number, cleanup.lastRun.state], [1, 'succeeded']);
    assert.deepEqual([mail.name, mail.leader.identity], ['mail/send', 'host-1']);
    assert.equal(Date.parse(mail.nextAt) - Date.parse(mail.lastRun.startedAt), 3_600_000);
    assert.equal(
      await show('mail'),
      [
        'mail/send',
        `  next run: ${mail.nextAt}`,
        `  last run: ${mail.lastRun.startedAt}, run 1, failed: smtp\\nis down`,
        '  leader: host-1',
        '',
      ].join('\n'),
    );
    assert.deepEqual(rowsOf(await show('-w', 'table')), [
      '│ job │ next run │ last run │ result │ leader │',
      `│ cleanup │ ${cleanup.nextAt} │ ${cleanup.lastRun.startedAt} │ succeeded │ none │`,
      `│ mail/send │ ${mail.nextAt} │ ${mail.lastRun.startedAt} │ failed: smtp\\nis down │ host-1 │`,
    ]);
  });

  test('jobs runs, pauses and resumes a job, and still takes these words as prefixes', async (t) => {
    await start(t, 'runner', () => {});
    assert.equal(await show('pause', 'runner'), 'runner: paused\n');
    assert.match(await show('run'), /^runner\n {2}next run: paused by .* pid \d+ since /);
    assert.equal(await show('run', 'runner'), 'runner: run 2 has started\n');
    assert.equal(await show('resume', 'runner'), 'runner: resumed\n');
    assert.deepEqual(JSON.parse(await show('resume', 'runner', '-w', 'json')), {
      name: 'runner',
      wasPaused: false,
    });
    for (const [verb, fault] of [
      ['run', /no job "x"/],
      ['pause', /no job "x"/],
      ['stop', /"stop" is not run, pause or resume/],
    ] as const) {
      const { stderr, exitCode } = await member.at('jobs', verb, 'x');
      assert.match(stderr, fault);
      assert.equal(exitCode, 1);
    }
  });

  test('jobs tells users who cannot read all keys to add a prefix', async () => {
    await member.client.put('mail/send.last-run', JSON.stringify({ number: 1, startedAt: 0 }));
    const auth = new Auth(member.client);
    await auth.addUser('root', 'pw');
    await auth.grantRole('root', 'root');
    await auth.addRole('mail');
    await auth.grantPermission('mail', 'read', { prefix: 'mail/' });
    await auth.addUser('joe', 'pw');
    await auth.grantRole('joe', 'mail');
    await auth.enable();
    const { stderr, exitCode } = await member.at('--user', 'joe:pw', 'jobs');
    assert.match(stderr, /permission denied\n.* a prefix whose keys you may read/);
    assert.equal(exitCode, 1);
    assert.match(await show('mail/', '--user', 'joe:pw'), /^mail\/send\n/);
  });

  test('a user with the rights of one job sees this job by its name', async (t) => {
    const root = new Client({
      endpoints: member.client.endpoint,
      auth: { name: 'root', password: 'pw' },
    });
    t.after(() => root.close());
    await root.put('bill.last-run', JSON.stringify({ number: 1, startedAt: 0 }));
    for (const prefix of ['bill/', 'bill.'])
      await new Auth(root).grantPermission('mail', 'read', { prefix });
    assert.match(await show('bill', '--user', 'joe:pw'), /^bill\n/);
    assert.equal((await member.at('--user', 'joe:pw', 'jobs', 'bil')).exitCode, 1);
  });
});
