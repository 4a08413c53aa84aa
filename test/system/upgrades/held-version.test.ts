import assert from 'node:assert/strict';
import { test } from 'node:test';
import { releasedCommand } from '../../released/build.ts';
import { noHistory } from '../../released/history.ts';
import { until } from '../../support/processes/processes.ts';
import { MemberProcess, planMembers, RealCluster } from '../../support/processes/real-cluster.ts';

test('one member with --cluster-version-max keeps the cluster version, so that members can be downgraded', {
  skip: noHistory,
}, async (t) => {
  const released = await releasedCommand();
  const plans = await planMembers(3);
  const [first, ...others] = plans;
  assert.ok(first !== undefined);
  const limit = ['--cluster-version-max', '7'];
  const flags = [...first.flags, ...limit];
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
  await reaches(7);
  await c.stop();
  const older = new MemberProcess({ ...c.plan, command: released });
  t.after(() => older.kill());
  await older.run();
  await older.stop();
  c.start();
  await reaches(7);

  await held.stop();
  const free = new MemberProcess(first);
  free.start();
  t.after(() => free.kill());
  await free.ready();
  await until('the cluster version is 8', async () => (await b.status()).clusterVersion === 8);
  await free.stop();
  held.start();
  assert.equal((await held.program.ended()).code, 1);
  assert.match(held.describe(), /version 8, .* do not set a lower --cluster-version-max/);
});
