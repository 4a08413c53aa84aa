import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { describe, type TestContext, test } from 'node:test';
import { Auth, Client } from '@lockstep/client';
import { inspectJob, PeriodicJob, type PeriodicJobOptions } from '@lockstep/election';
import { lockstep } from '../../test/support/command.ts';
import { MemberWithCli } from '../../test/support/members/member-with-cli.ts';
import { rowsOf } from './support/outcomes.ts';

describe('jobs', () => {
  const member = new MemberWithCli();

  async function show(...args: string[]): Promise<string> {
    const { stdout, stderr, exitCode } = await member.at('jobs', ...args);
    assert.deepEqual([stderr, exitCode], ['', 0]);
    return stdout.toString();
  }

  function logIn(t: TestContext, name: string): Client {
    const client = new Client({
      endpoints: member.client.endpoint,
      auth: { name, password: 'pw' },
    });
    t.after(() => client.close());
    return client;
  }

  /** Runs a job until the end of the test. Resolves when its first run has ended. */
  async function start(
    t: TestContext,
    name: string,
    task: PeriodicJobOptions['task'],
  ): Promise<PeriodicJob> {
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
    assert.equal(await show(), 'no jobs found\n');
    assert.equal(await show('mail/'), 'no jobs found with the prefix "mail/"\n');
    assert.equal(await show('-w', 'json'), '[]\n');
  });

  test('in a terminal, a prefix that matches no job gets a hint', async () => {
    const hintFor = async (...args: string[]) => {
      const options = { env: member.env, errorIsTerminal: true };
      return (await lockstep(['jobs', ...args], options)).stderr;
    };
    assert.match(await hintFor('list'), /to list all jobs, run: lockstep jobs\n$/);
    assert.match(await hintFor('pause'), /to pause a job, specify its name\n$/);
    assert.equal(await hintFor(), '');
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
    assert.equal(await show('run', 'runner'), 'runner: run 2 started\n');
    assert.equal(await show('resume', 'runner'), 'runner: resumed\n');
    assert.deepEqual(JSON.parse(await show('resume', 'runner', '-w', 'json')), {
      name: 'runner',
      wasPaused: false,
    });
    for (const [command, fault] of [
      ['run', /no job "x"/],
      ['pause', /no job "x"/],
      ['stop', /unknown action "stop": expected run, pause, resume or remove/],
    ] as const) {
      const { stderr, exitCode } = await member.at('jobs', command, 'x');
      assert.match(stderr, fault);
      assert.equal(exitCode, 1);
    }
  });

  test('jobs shows the schedule and the history for a whole name, and --check exits with 5', async (t) => {
    const job = await start(t, 'sync', ({ number, signal: stop }) => {
      if (number === 1) throw new Error('fetch failed', { cause: new Error('no route') });
      return new Promise((resolve) => stop.addEventListener('abort', () => resolve()));
    });
    await job.runNow();
    const problem = 'sync has failed: run 1: fetch failed (no route)\n';
    assert.ok(
      (await show('syn')).endsWith(`running\n  leader: host-1\n  needs attention: ${problem}`),
    );
    assert.match(
      await show('sync'),
      /schedule: every 3600 s\n {2}history:\n.*Z {2}failed +run 1, on host-1, took .*no route/,
    );
    const { stdout, exitCode } = await member.at('jobs', '--check', 'sync');
    assert.deepEqual([stdout.toString(), exitCode], [problem, 5]);
    assert.equal((await member.at('jobs', '--check', 'snyc')).exitCode, 5);
  });

  test('jobs shows, checks and removes the commands of lock --once-within', async () => {
    const cron = ['lock', 'backup', '--once-within', '1m', '--identity', 'db-1', '--'];
    await member.at(...cron, 'sh', '-c', 'exit 3');
    assert.match(await show('back'), /^backup\n.*\n.*run 1, failed: exit code 3\n/);
    assert.equal((await member.at('jobs', '--check', 'backup')).exitCode, 5);
    await member.client.delete('backup.once/start');
    await member.at(...cron, 'true');
    assert.match(await show('backup'), /succeeded +run 2, on db-1.*\n.*failed +run 1/);
    assert.match(await show('--check', 'backup'), /^no jobs need attention/);
    assert.match((await member.at('jobs', 'pause', 'backup')).stderr, /is started by cron/);
    assert.equal(await show('remove', 'backup'), 'backup: removed\n');
    assert.match(await show('backup'), /^no jobs found/);
  });

  test('lock --once-within refuses the name of a Node job while that has a candidate', async () => {
    const job = new PeriodicJob(member.client, 'moved', { cron: '@yearly', task: () => {} });
    const running = job.run();
    while ((await job.status()).leader === undefined);
    const cron = ['lock', 'moved', '--once-within', '1m', '--', 'sh', '-c', 'exit 3'];
    const refused = await member.at(...cron);
    assert.equal(refused.exitCode, 125);
    assert.match(refused.stderr, /a Node job named "moved" is deployed/);
    await job.stop();
    await running;
    assert.equal((await member.at(...cron)).exitCode, 3);
    await member.client.delete({ prefix: 'moved.' });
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
    assert.match(
      stderr,
      /permission denied; .* permission to read all keys.*\n.* a prefix that you have permission to read/,
    );
    assert.equal(exitCode, 1);
    assert.match(await show('mail/', '--user', 'joe:pw'), /^mail\/send\n/);
  });

  test('a user with permissions for one job can see that job by name', async (t) => {
    const root = logIn(t, 'root');
    await root.put('bill.last-run', JSON.stringify({ number: 1, startedAt: 0 }));
    for (const prefix of ['bill/', 'bill.'])
      await new Auth(root).grantPermission('mail', 'read', { prefix });
    assert.match(await show('bill', '--user', 'joe:pw'), /^bill\n/);
    assert.equal((await member.at('--user', 'joe:pw', 'jobs', 'bil')).exitCode, 1);
  });

  test('a leader that is granted access to its pause later runs again after a resume', async (t) => {
    const [root, joe] = [logIn(t, 'root'), logIn(t, 'joe')];
    const grant = (end: string) =>
      new Auth(root).grantPermission('mail', 'readwrite', { prefix: `old${end}` });
    for (const end of ['/', '.candidates/', '.run-now/', '.successor', '.last-run'])
      await grant(end);
    const events = new EventEmitter();
    const errors: unknown[] = [];
    const job = new PeriodicJob(joe, 'old', { everyMs: 50, task: () => events.emit('run') });
    const running = job.run({ onError: (error) => errors.push(error) });
    await once(events, 'run');
    assert.match(String(errors[0]), /cannot be paused/);
    await grant('.job-pause');
    await job.pause();
    for await (const { kv } of root.watch({ key: 'old.last-run', initial: true }))
      if (JSON.parse(kv.value).isPaused) break;
    await Promise.all([once(events, 'run'), job.resume()]);
    await Promise.all([job.stop(), running]);
  });

  test('a command needs no extra permissions for its history, and runs even without them', async (t) => {
    const root = logIn(t, 'root');
    for (const prefix of ['wide/', 'wide.once/', 'tight/', 'tight.once/start'])
      await new Auth(root).grantPermission('mail', 'readwrite', { prefix });
    const run = (name: string) =>
      member.at(
        '--user',
        'joe:pw',
        'lock',
        name,
        '--once-within',
        '1m',
        '--',
        'sh',
        '-c',
        'exit 3',
      );
    assert.equal((await run('wide')).stderr, '');
    assert.match(await show('wide', '--user', 'joe:pw'), /failed: exit code 3/);
    const { exitCode, stderr } = await run('tight');
    assert.equal(exitCode, 3);
    assert.match(stderr, /the result may be missing from the job's history/);
  });
});
