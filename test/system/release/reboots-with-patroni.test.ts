/** The manual's recipe for Patroni, with three databases under writes. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../support/network/ports.ts';
import { run, write } from '../../support/processes/installed-package.ts';
import { harmless } from '../../support/processes/machine-guard.ts';
import { lockstep, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { codeOf } from '../manual/blocks.ts';
import { FakeHost } from './fake-host.ts';
import { noPatroni, PatroniNode } from './patroni-node.ts';

const section = 'docs/reboots/patroni.md: PostgreSQL with Patroni';
const withinMs = 240_000;

test('databases reboot with one switchover, the primary last, and lose no row', {
  skip: noPatroni,
  timeout: 2 * withinMs,
}, async (t) => {
  const { endpoints } = await startCluster(t, 1);
  const variables = { LOCKSTEP_ENDPOINTS: endpoints.join(',') };
  const reboot = (...words: string[]) => lockstep(['reboot', ...words], { variables });
  const nodes = await PatroniNode.plan(3, endpoints);
  const hosts = nodes.map(
    (node) =>
      new FakeHost(t, {
        name: node.name,
        endpoints,
        section,
        scripts: ['is-primary', 'switchover', 'replicates'],
        adapt: (text) => text.replaceAll('127.0.0.1:8008', node.address),
        application: { start: async () => node.start(), kill: () => node.stop() },
      }),
  );
  const describe = () => [...hosts, ...nodes].map((one) => one.describe()).join('\n');
  const onPrimary = async (text: string): Promise<{ node: PatroniNode; result: string }> => {
    const writable = 'select 1 / (not pg_is_in_recovery())::int';
    return Promise.any(
      nodes.map(async (node) => {
        await node.sql(writable);
        return { node, result: await node.sql(text) };
      }),
    );
  };
  for (const node of nodes) node.start();
  const create = () => onPrimary('create table if not exists sales (id int)');
  const { node: primary } = await until('there is a primary', create, { withinMs, describe });
  await reboot('groups', 'set', 'db', '--limit', '1', '--soak', '2s', '--no-canary');
  for (const host of hosts) host.startAgent();
  for (const host of hosts) host.needReboot();

  const written: number[] = [];
  const failedAt: number[] = [];
  const isPatched = async () => {
    await sleep(250);
    const id = written.length + failedAt.length;
    await onPrimary(`insert into sales values (${id})`).then(
      () => written.push(id),
      () => failedAt.push(Date.now()),
    );
    return (
      hosts.every(({ reboots }) => reboots.length === 1) && (await reboot('patched')).code === 0
    );
  };
  await until('the databases are patched', isPatched, { withinMs, describe });
  const last = hosts.toSorted((one, other) => Number(other.reboots[0]) - Number(one.reboots[0]))[0];
  assert.equal(last?.name, primary.name);
  const timelines = (await primary.members()).map(({ timeline }) => timeline ?? 0);
  assert.equal(Math.max(...timelines), 2);
  const rows = new Set((await onPrimary('select id from sales')).result.split('\n').map(Number));
  assert.deepEqual(
    written.filter((id) => !rows.has(id)),
    [],
  );
  // A replica that gets no data is down.
  await onPrimary('alter role replicator nologin');
  await onPrimary('select pg_terminate_backend(pid) from pg_stat_replication');
  const isUnhealthy = async () =>
    /does not stream to this host/.test((await reboot('status', primary.name)).stdout);
  await until('the replica is red', isUnhealthy, { describe });
  const spanMs = (failedAt.at(-1) ?? 0) - (failedAt[0] ?? 0);
  t.diagnostic(
    `${written.length} rows were written; ${failedAt.length} writes failed within ${spanMs} ms`,
  );
});

test('the switchover fails if Patroni does not answer', async () => {
  const [port] = await freePorts(1);
  const directory = temporaryDirectory();
  const [isPrimary = '', switchover = ''] = codeOf(section, 'text').map((code) =>
    harmless(code.replaceAll(':8008', `:${port}`).replaceAll('/etc/lockstep/', `sh ${directory}/`)),
  );
  write(directory, { 'is-primary': isPrimary });
  await assert.rejects(run('sh', ['-c', switchover]), {
    code: 1,
    stderr: /this may be the primary/,
  });
});
