/** The command of lockstep-backup.service, against a real member. */
import assert from 'node:assert/strict';
import {
  copyFileSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@lockstep/client';
import { backupStatus } from '@lockstep/server/backup';
import { lockstep, temporaryDirectory } from '../../support/processes/processes.ts';
import { planMembers, RealCluster } from '../../support/processes/real-cluster.ts';

const unit = readFileSync(
  new URL('../../../packaging/linux/lockstep-backup.service', import.meta.url),
  'utf8',
);

async function start(t, count) {
  const plans = await planMembers(count);
  const variables = { ETCD_ROOT_PASSWORD: 'secret' };
  const cluster = new RealCluster(plans.map((plan) => ({ ...plan, variables })));
  t.after(() => cluster.kill());
  await cluster.start();
  await using client = new Client({
    endpoints: cluster.endpoints[0],
    auth: { name: 'root', password: 'secret' },
  });
  await client.put('color', 'blue');
  const [directory, config] = [temporaryDirectory(), join(temporaryDirectory(), 'member.yaml')];
  writeFileSync(config, `data-dir: ${plans[0].dataDir}\n`);
  const [, line] = /^ExecStart=\/usr\/bin\/lockstep (.*)/m.exec(unit);
  const words = line
    .replace('/var/backups/lockstep', directory)
    .replace('/etc/lockstep/member.yaml', config);
  const files = () => readdirSync(directory).map((name) => join(directory, name));
  return {
    cluster,
    directory,
    files,
    dataDir: plans[0].dataDir,
    backup: () => lockstep(words.split(' ')),
  };
}

test('a local backup needs no password and no quorum, and leaves the alert alone', async (t) => {
  const { cluster, files, backup, dataDir } = await start(t, 3);
  for (const at of [1, 2]) await cluster.member(at).kill();
  const { code, stderr } = await backup();
  assert.deepEqual([code, stderr], [0, '']);
  const [file] = files();
  assert.equal(backupStatus(file).keys, 1);
  for (const path of [file, join(dataDir, 'lock.sock')])
    assert.equal(statSync(path).mode & 0o777, 0o600);
  const metrics = await (await fetch(`http://${cluster.endpoints[0]}/metrics`)).text();
  assert.doesNotMatch(metrics, /^lockstep_last_backup_timestamp_seconds [1-9]/m);
});

test('the last five are kept, and all of them if the member is down', async (t) => {
  const { cluster, directory, files, backup } = await start(t, 1);
  await backup();
  const [first] = files();
  for (const day of [1, 2, 3, 4, 5])
    copyFileSync(first, join(directory, `lockstep-2026-01-0${day}T00-00-00Z.snap`));
  rmSync(first);
  assert.match((await backup()).stdout, /^Deleted .*2026-01-01/m);
  assert.equal(files().length, 5);
  await cluster.kill();
  // Files are named after the second in which they start.
  await sleep(1_000);
  const { code, stderr } = await backup();
  assert.deepEqual([code, files().length], [1, 5]);
  assert.match(stderr, /cannot get a backup from the member on .*check that it is running/);
});

test('backups from before a restore rotate, but not those from before a data loss', async (t) => {
  const { cluster, directory, files, backup, dataDir } = await start(t, 1);
  const dated = (day) => join(directory, `lockstep-2026-01-0${day}T00-00-00Z.snap`);
  const good = join(temporaryDirectory(), 'good.snap');
  await backup();
  renameSync(files()[0], good);
  const deletedAfter = async (replaceData) => {
    await cluster.kill();
    for (const path of [dataDir, ...files()]) rmSync(path, { recursive: true });
    for (const day of [1, 2, 3, 4, 5]) copyFileSync(good, dated(day));
    await replaceData();
    await cluster.start();
    const { code, stderr } = await backup();
    assert.equal(code, 0, stderr);
    return [1, 2, 3, 4, 5].filter((day) => !files().includes(dated(day)));
  };
  assert.deepEqual(await deletedAfter(async () => {}), []);
  const restore = () =>
    lockstep(['snapshot', 'restore', good, '--data-dir', dataDir, '--name', 'a']);
  assert.deepEqual(await deletedAfter(restore), [1]);
});

test('a missing configuration file is an error, not the default member', async () => {
  const directory = temporaryDirectory();
  const missing = join(directory, 'member.yml');
  const { code, stderr } = await lockstep([
    'snapshot',
    'schedule',
    directory,
    '--once',
    '--config',
    missing,
  ]);
  assert.notEqual(code, 0);
  assert.match(stderr, /--config.*member\.yml/);
});
