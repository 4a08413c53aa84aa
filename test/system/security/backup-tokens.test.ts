import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { readBackup } from '../../../server/src/backup/backup-file.ts';
import { MachineRestorer } from '../../../server/src/core/state-restorer.ts';
import { lockstep, temporaryDirectory } from '../../support/processes/processes.ts';
import { planMembers, RealCluster } from '../../support/processes/real-cluster.ts';
import { offline } from '../support/backups.ts';

const login = { name: 'root', password: 'secret' };

async function post(address, method, body, token) {
  const headers = {
    'content-type': 'application/json',
    ...(token && { authorization: `Bearer ${token}` }),
  };
  const response = await fetch(`http://${address}/v1/${method}`, {
    method: 'POST',
    headers,
    body: JSON.stringify(body),
  });
  return { status: response.status, ...(await response.json()) };
}

async function start(t, plans) {
  const cluster = new RealCluster(plans);
  t.after(() => cluster.kill());
  await cluster.start();
  return cluster.endpoints;
}

async function savedWithPassword(t) {
  const [plan] = await planMembers(1);
  const [address] = await start(t, [{ ...plan, variables: { ETCD_ROOT_PASSWORD: 'secret' } }]);
  const file = join(temporaryDirectory(), 'backup.snap');
  const saved = await lockstep([
    'snapshot',
    'save',
    file,
    '--endpoints',
    address,
    '--user',
    'root:secret',
  ]);
  assert.equal(saved.code, 0, saved.stderr);
  const restorer = new MachineRestorer();
  readBackup(file, (chunk) => restorer.push(chunk));
  return { address, file, dataDir: plan.dataDir, secret: restorer.finish().auth.state.secret };
}

async function restored(file, count) {
  const plans = await planMembers(count);
  for (const { name, dataDir, initialCluster } of plans) {
    const member = ['--name', name, '--data-dir', dataDir, '--initial-cluster', initialCluster];
    const { code, stdout, stderr } = await offline(['snapshot', 'restore', file, ...member]);
    assert.equal(code, 0, stdout + stderr);
  }
  return plans;
}

const hasText = (directory, text) =>
  readdirSync(directory)
    .filter((name) => /^(wal|snapshot)-/.test(name))
    .some((name) => readFileSync(join(directory, name)).includes(text));

test("a backup's key is shared by the members restored from it, and not by its source", async (t) => {
  const { address, file, dataDir, secret } = await savedWithPassword(t);
  const plans = await restored(file, 2);
  assert.deepEqual(
    [dataDir, plans[0].dataDir].map((one) => hasText(one, secret)),
    [false, true],
  );
  const [a, b] = await start(t, plans);
  const { token } = await post(a, 'auth.login', login);
  const statusAt = async (one) => (await post(one, 'kv.range', { key: 'a' }, token)).status;
  assert.deepEqual([await statusAt(b), await statusAt(address)], [200, 401]);
});

test("a sole restored member uses neither the backup's key nor an earlier restore's revisions", async (t) => {
  const { file, secret } = await savedWithPassword(t);
  const revisions = [];
  for (const _ of [1, 2]) {
    const plans = await restored(file, 1);
    assert.equal(hasText(plans[0].dataDir, secret), false);
    const [address] = await start(t, plans);
    const { token } = await post(address, 'auth.login', login);
    revisions.push((await post(address, 'kv.put', { key: 'a', value: '' }, token)).header.revision);
  }
  assert.ok(revisions[1] > revisions[0], String(revisions));
});
