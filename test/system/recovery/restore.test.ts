import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../support/processes/processes.ts';
import { MemberProcess, planMembers } from '../../support/processes/real-cluster.ts';
import { offline, saved } from '../support/backups.ts';

test('members restored with different options, and a new member, do not form one cluster', async (t) => {
  const { cluster, directory, file } = await saved(t);
  await cluster.kill();
  const plans = await planMembers(3);
  const [a, b, c] = plans.map((plan) => ({ ...plan, dataDir: join(directory, plan.name) }));
  assert.ok(a !== undefined && b !== undefined && c !== undefined);
  for (const [plan, bump] of [
    [a, '7'],
    [b, '8'],
  ] as const) {
    const where = ['--name', plan.name, '--data-dir', plan.dataDir, '--bump-revision', bump];
    const list = ['--initial-cluster', plan.initialCluster];
    assert.equal((await offline(['snapshot', 'restore', file, ...where, ...list])).code, 0);
  }
  const members = [a, b, c].map((plan) => new MemberProcess(plan));
  t.after(() => Promise.all(members.map((member) => member.kill())));
  for (const member of members) member.start();
  // Waits until a member refuses the others. The third member, which is new, may have exited by
  // then.
  const [first] = members;
  await first?.program.said(/belong to different clusters/);
  for (const member of members) {
    const look = async () =>
      member.isRunning ? await member.status().catch(() => undefined) : { leaderId: null };
    const { leaderId } = await until('the member answers or has exited', look, member);
    assert.equal(leaderId, null);
  }
});

test('a member that was restored alone does not start as one of three', async (t) => {
  const { cluster, directory, file } = await saved(t);
  await cluster.kill();
  const [plan = assert.fail()] = await planMembers(3);
  const dataDir = join(directory, 'alone');
  await offline(['snapshot', 'restore', file, '--name', plan.name, '--data-dir', dataDir]);
  const member = new MemberProcess({ ...plan, dataDir });
  t.after(() => member.kill());
  member.start();
  await member.program.said(/restored as a single-member cluster, but initial-cluster lists 3/);
  await until('the member has exited', () => !member.isRunning);
});
