import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { LiveDocument } from '@lockstep/config';
import { PeriodicJob, pauseJob, runJobNow } from '@lockstep/election';
import { Semaphore } from '@lockstep/locks';
import { Operator } from '@lockstep/reboot-coordinator';
import { lockstep } from '../../test/support/command.ts';
import { MemberWithCli } from '../../test/support/members/member-with-cli.ts';

describe('the records of jobs, semaphores and reboots between settings', () => {
  const member = new MemberWithCli();

  /** Lets real programs write their records into the folder, and ends them. */
  async function work(folder: string, limit: number): Promise<void> {
    const { client } = member;
    const job = new PeriodicJob(client, `${folder}bill`, { cron: '0 3 1 1 *', task: () => {} });
    const running = job.run();
    await new Semaphore(client, `${folder}gpu`, { limit: 1 }).run(() => {});
    await new Semaphore(client, `${folder}gpu`, { limit: 1 }).resize(limit);
    await runJobNow(client, `${folder}bill`);
    await pauseJob(client, `${folder}bill`);
    await Promise.all([job.stop(), running]);
    for (const fleet of ['reboot', `${folder}machines`]) {
      const operator = new Operator(client, { fleet, by: 'tester' });
      await operator.setGroup('web', { limit: { count: limit } });
      await operator.pause('fleet', 'bad kernel');
    }
  }

  async function records(): Promise<string[]> {
    const { kvs } = await member.client.range({ prefix: '' });
    return kvs
      .filter(({ key, lease }) => lease === '0' && !/color|\.lockstep-/.test(key))
      .map(({ key, modRevision }) => `${key} ${modRevision}`);
  }

  test('are not changed, copied or exported by any command on a folder', async (t) => {
    const { client } = member;
    const { revision } = (await client.put('staging/color', 'red')).header;
    await work('staging/', 2);
    await work('production/', 3);
    await client.put('staging/color', 'blue');
    const before = await records();
    assert.ok(before.length >= 7, before.join());
    const env = { LOCKSTEP_ENDPOINTS: String(client.endpoint) };
    for (const line of [
      'copy staging/ production/ --delete',
      'copy staging/ new/',
      'import - production/ --format json --delete',
      'rename production/ old/',
      `revert staging/ --rev ${revision}`,
      `revert  --all-keys --rev ${revision}`,
    ]) {
      const input = '{"color":"green"}';
      const { exitCode, stdout, stderr } = await lockstep([...line.split(' '), '--yes'], {
        env,
        input,
      });
      assert.equal(exitCode, 0, `${line}: ${stderr}`);
      assert.match(stdout.toString(), /color/, line);
      assert.deepEqual(await records(), before, line);
    }
    const exported = await member.at('export', 'staging/');
    assert.deepEqual(JSON.parse(exported.stdout.toString()), { color: 'red' });
    await member.at('lock', 'staging/mail', '--once-within', '1m', '--', 'true');
    const directory = mkdtempSync(join(tmpdir(), 'lockstep-records-'));
    t.after(() => rmSync(directory, { recursive: true }));
    await member.at('files', 'staging/', directory, '--once');
    assert.deepEqual(readdirSync(directory).sort(), ['.lockstep-files.json', 'color']);
    await using document = await LiveDocument.open(client, 'staging/');
    assert.deepEqual(document.value, { color: 'red' });
  });

  test('are told from settings with similar names', async () => {
    for (const key of ['db.history/days', 'db/hosts/a', 'rate/limit', 'sync.last-run'])
      await member.client.put(`alike/${key}`, '1');
    await using document = await LiveDocument.open(member.client, 'alike/');
    assert.deepEqual(Object.keys(document.value), ['db.history', 'db', 'rate', 'sync.last-run']);
  });

  test('are copied if the user names them', async () => {
    await member.at('copy', 'staging/gpu/limit', 'named/limit', '--exact', '--yes');
    await member.at('copy', 'reboot/', 'named/reboot/', '--yes');
    const copied = (await records()).filter((line) => line.startsWith('named/')).join();
    assert.match(copied, /named\/limit .*named\/reboot\/.*web/);
  });
});
