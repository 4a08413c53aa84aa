import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commandOf } from '../../released/build.ts';
import { noHistory } from '../../released/history.ts';
import { until } from '../../support/processes/processes.ts';
import { MemberProcess, planMembers, RealCluster } from '../../support/processes/real-cluster.ts';

test('one member with --cluster-version-max keeps the cluster version, so that members can be downgraded', {
  skip: noHistory,
}, async (t) => {
  const earliest = await commandOf('0.1.0-early');
  const plans = await planMembers(3);
  const [first, ...others] = plans;
  assert.ok(first !== undefined);
  const flags = [...first.flags, '--cluster-version-max', '3'];
  const held = new MemberProcess({ ...first, flags });
  const cluster = new RealCluster([held, ...others.map((plan) => new MemberProcess(plan))]);
  t.after(() => cluster.kill());
  await cluster.start();
  const [, b, c] = cluster.members as [MemberProcess, MemberProcess, MemberProcess];
  const reaches = (version: number): Promise<boolean> =>
    until(
      `the cluster version is ${version}`,
      async () => {
        const statuses = await Promise.all(cluster.members.map((member) => member.status()));
        return statuses.every(({ clusterVersion }) => clusterVersion === version);
      },
      cluster,
    );
  await reaches(3);
  // This release refuses to start with cluster version 4.
  await c.stop();
  c.start(earliest);
  await c.ready();
  await c.stop();
  c.start();
  await reaches(3);

  await held.stop();
  const free = new MemberProcess(first);
  free.start();
  t.after(() => free.kill());
  await free.ready();
  await until('the cluster version is 7', async () => (await b.status()).clusterVersion === 7);
  await free.stop();
  held.start();
  assert.equal((await held.program.ended()).code, 1);
  assert.match(held.describe(), /version 7, .* do not set a lower --cluster-version-max/);
});
