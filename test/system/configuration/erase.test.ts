import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { lockstep } from '../../support/command.ts';
import { temporaryDirectory, until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';

const secret = 'hunter2-Xq7';

test('after "lockstep erase", neither a data directory nor a new backup has the secret', async (t) => {
  const cluster = await startCluster(t, 3);
  const { leader } = await cluster.leader();
  await until(
    'the cluster has its version',
    async () => (await leader.status()).clusterVersion >= 6,
    cluster,
  );
  const run = (...words) =>
    lockstep([...words, '--timeout', '8s'], { env: { LOCKSTEP_ENDPOINTS: leader.address } });
  const hasSecret = (folder) =>
    readdirSync(folder, { withFileTypes: true }).some(
      (entry) => entry.isFile() && readFileSync(join(folder, entry.name)).includes(secret),
    );
  const holders = () => cluster.members.filter(({ plan }) => hasSecret(plan.dataDir));
  await run('put', 'password', secret);
  await cluster.caughtUp();
  await run('put', 'password', 'new');
  const [away] = cluster.others(leader);
  await until('all members have the secret', async () => holders().length === 3, cluster);
  await away.kill();
  assert.match((await run('erase', 'password')).stderr, /nothing was erased.*add --yes/);

  const first = await run('erase', 'password', '--yes');
  assert.match(first.stderr, new RegExp(`the values may still be on disk on ${away.name}`));
  assert.deepEqual([first.exitCode, holders()], [3, [away]]);
  away.start();
  await away.ready();
  const second = await run('erase', 'password', '--yes');
  assert.deepEqual([second.exitCode, second.stderr, holders()], [0, '', []]);
  assert.match(`${second.stdout}`, /kept the current value of 1 key/);
  assert.equal((await run('erase', 'pasword', '--yes')).exitCode, 1);
  const backups = temporaryDirectory();
  assert.equal((await run('snapshot', 'save', join(backups, 'new.snap'))).exitCode, 0);
  assert.equal(hasSecret(backups), false);
});
