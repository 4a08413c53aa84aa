import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { Auth, Client } from '@lockstep/client';
import { markKeyOf } from '@lockstep/client/internal';
import { Election, inspectJob, PeriodicJob } from '@lockstep/election';
import { startLockstep } from '../../test/support/command.ts';
import { MemberWithCli } from '../../test/support/members/member-with-cli.ts';
import { freePorts } from '../../test/support/network/ports.ts';

describe('exporter', () => {
  const member = new MemberWithCli();

  /** Starts an exporter. The result scrapes it until a line matches, and returns all samples. */
  async function start(t: TestContext, ...flags: string[]) {
    const address = `127.0.0.1:${(await freePorts(1))[0]}`;
    const url = `http://${address}/metrics`;
    const running = startLockstep(['exporter', '--listen', address, ...flags], member);
    t.after(async () => {
      running.stop('SIGTERM');
      assert.equal((await running.done).exitCode, 0);
    });
    await running.seen(url);
    const scrapeUntil = async (expected: string): Promise<string[]> => {
      for (let tries = 0; ; tries++) {
        const lines = (await (await fetch(url)).text()).split('\n');
        if (lines.includes(expected)) return lines.filter((line) => line.startsWith('lockstep_'));
        assert.ok(tries < 2_000, `no line ${expected} in:\n${lines.join('\n')}`);
      }
    };
    return Object.assign(scrapeUntil, { running });
  }

  test("reports a job's last success and problems, with its name escaped", async (t) => {
    const scrapeUntil = await start(t);
    const [name, label] = ['a"\\\nb', 'name="a\\"\\\\\\nb"'];
    const task = ({ number }) => (number === 1 ? Promise.reject(new Error('no route')) : undefined);
    const job = new PeriodicJob(member.client, name, { everyMs: 3_600_000, task });
    const running = job.run({ onError: () => {} });
    const failed = await scrapeUntil(`lockstep_job_problem{${label},kind="failed"} 1`);
    assert.ok(failed.includes(`lockstep_job_last_success_timestamp_seconds{${label}} 0`));
    await job.runNow();
    await Promise.all([job.stop(), running]);
    const seconds = Number((await inspectJob(member.client, name)).lastRun?.endedAt) / 1_000;
    await scrapeUntil(`lockstep_job_last_success_timestamp_seconds{${label}} ${seconds}`);
    const lines = await scrapeUntil(`lockstep_job_problem{${label},kind="no-process"} 1`);
    assert.equal(lines.filter((line) => line.startsWith('lockstep_job_problem')).length, 1);
  });

  test('keeps reporting an election after its last candidate has left', async (t) => {
    const term = await new Election(member.client, 'billing', { identity: 'node-1' }).campaign();
    const scrapeUntil = await start(t);
    await scrapeUntil('lockstep_election_leader_info{name="billing",leader="node-1"} 1');
    await term.resign();
    const lines = await scrapeUntil('lockstep_election_has_leader{name="billing"} 0');
    assert.ok(lines.includes('lockstep_election_candidates{name="billing"} 0'));
  });

  test('reports both an election and a job that share a name', async (t) => {
    const term = await new Election(member.client, 'sync').campaign();
    await member.client.put('sync.last-run', JSON.stringify({ number: 1, startedAt: 0 }));
    const lines = await (await start(t))('lockstep_job_paused{name="sync"} 0');
    await term.resign();
    assert.ok(lines.includes('lockstep_election_has_leader{name="sync"} 1'));
  });

  test('reports a hung process once, and not as a stuck lock', async (t) => {
    const { client } = member;
    const { id: lease } = await client.leases.grant({ id: '8', ttl: 600 });
    const stage = async (name: string, process: string, isWithinMaxMs: boolean): Promise<void> => {
      const entry = `${name}/8.mutex-a`;
      const block = { since: Date.now() - 1_000_000, isWithinMaxMs };
      await client.put(entry, JSON.stringify({ process }), { lease });
      await client.put(markKeyOf('blocked', entry), JSON.stringify(block), { lease });
    };
    for (const name of ['a', 'b']) await stage(name, 'web pid 1', false);
    await stage('nightly', 'web pid 2', true);
    const lines = await (await start(t))('lockstep_locks 3');
    const shown = [await member.at('inspect', 'lock', 'a'), await member.at('inspect', 'lock')];
    await client.leases.revoke(lease);
    assert.match(
      lines.filter((line) => line.includes('{') && /blocked|stuck/.test(line)).join(),
      /^lockstep_holder_blocked_seconds\{name="a",holder="web pid 1"\} 1\d{3}(\.\d+)?$/,
    );
    assert.match(String(shown[0].stdout), /held by web pid 1 \(event loop blocked for 1\d{3} s\)/);
    assert.match(
      String(shown[1].stdout),
      /nightly \(mutex\): held by web pid 2 \(.* s, within maxMs\)/,
    );
  });

  test('counts a failed command of lockstep elect as a failure, but not one that succeeds', async (t) => {
    const scrapeUntil = await start(t);
    await scrapeUntil('lockstep_exporter_up 1');
    await scrapeUntil.running.seen('following all keys\n');
    for (const name of ['true', 'false'])
      await startLockstep(['elect', name, 'value', '--', name], member).done;
    const lines = await scrapeUntil('lockstep_election_failing_seconds{name="false"} 0');
    assert.equal(lines.filter((line) => line.includes('_failing_')).length, 1);
  });

  test('counts locks, and names only the five that have been stuck the longest', async (t) => {
    await member.client.leases.grant({ id: '7', ttl: 600 });
    const enqueue = (key: string, since = Date.now()) =>
      member.client.put(key, JSON.stringify({ since }), { lease: '7' });
    await Promise.all(Array.from({ length: 150 }, (_, at) => enqueue(`customer/${at}/7.mutex-a`)));
    await enqueue('customer/149/7.mutex-b', Date.now() - 1_000_000);
    const scrapeUntil = await start(t);
    const named = (samples: string[]) =>
      samples
        .join()
        .match(/customer\/\d+/g)
        ?.join();
    const lines = await scrapeUntil('lockstep_locks 150');
    assert.equal(named(lines), 'customer/149');
    assert.match(lines.join(), /lockstep_lock_stuck_seconds\{name="customer\/149"\} 1\d{3}\b/);
    assert.match(lines.slice(-3).join(), /_stuck 1,\w+_waiters 1,\w+_wait_seconds 1\d{3}\b/);
    for (const at of [2, 3, 4, 5, 6, 7])
      await enqueue(`customer/${at}/7.mutex-b`, Date.now() - at * 1_000_000);
    for (const id of ['a', 'b']) await enqueue(`customer/7/write/7.rwlock-${id}`, 1);
    assert.equal(
      named(await scrapeUntil('lockstep_locks_stuck 8')),
      'customer/7,customer/6,customer/5,customer/4,customer/3',
    );
  });

  test('follows the permissions of its user, and keeps its last values without any', async (t) => {
    for (const name of ['mail/send', 'payroll/run'])
      await member.client.put(`${name}.last-run`, JSON.stringify({ number: 1, startedAt: 0 }));
    const endpoints = member.env.LOCKSTEP_ENDPOINTS;
    await using root = new Client({
      endpoints,
      auth: { name: 'root', password: 'pw' },
      onLoginIgnored: () => {},
    });
    const auth = new Auth(root);
    for (const name of ['root', 'metrics']) await auth.addUser(name, 'pw');
    await auth.addRole('metrics');
    await auth.grantPermission('metrics', 'read', { prefix: 'mail/' });
    await auth.grantPermission('metrics', 'read', { prefix: 'mail/s' });
    for (const name of ['root', 'metrics']) await auth.grantRole(name, name);
    await auth.enable();
    const scrapeUntil = await start(t, '--user', 'metrics:pw');
    const lines = await scrapeUntil('lockstep_job_paused{name="mail/send"} 0');
    assert.doesNotMatch(lines.join(), /payroll/);
    await scrapeUntil.running.seen('following the prefix "mail/", the prefix "mail/s"\n');
    await auth.grantPermission('metrics', 'read', 'payroll/run.last-run');
    await scrapeUntil('lockstep_exporter_unreadable 1');
    await scrapeUntil.running.seen('the key "payroll/run.last-run"');
    await new Election(root, 'payroll/leader').campaign();
    await auth.grantPermission('metrics', 'read', { prefix: 'payroll/leader/' });
    const unread = await scrapeUntil('lockstep_election_candidates{name="payroll/leader"} 1');
    assert.ok(unread.includes('lockstep_exporter_unreadable 2'));
    assert.doesNotMatch(unread.join(), /has_leader/);
    await auth.grantPermission('metrics', 'read', { prefix: 'payroll/' });
    const payroll = 'lockstep_job_paused{name="payroll/run"} 0';
    await scrapeUntil(payroll);
    await auth.revokeRole('metrics', 'metrics');
    assert.ok((await scrapeUntil('lockstep_exporter_up 0')).includes(payroll));
  });
});
