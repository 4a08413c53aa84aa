import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { Auth, Client, Maintenance, Members } from '@lockstep/client';
import { memberFaultOf } from '../../../recipes/reboot-coordinator/src/store/member-health.ts';
import { startGateways } from '../../support/gateways/gateways.ts';
import { lockstep, until } from '../../support/processes/processes.ts';

test('a gateway starts before a cluster with authentication, and serves its users', async (t) => {
  const { gateways, endpoints } = await startGateways(t, { members: 1, gateways: 1 });
  const [gateway] = gateways;
  const open = new Client({ endpoints });
  t.after(() => open.close({ drainMs: 0 }));
  const auth = new Auth(open);
  await auth.addUser('root', 'secret');
  await auth.grantRole('root', 'root');
  await auth.enable();
  await gateway?.kill();
  gateway?.start();
  await gateway?.ready();
  const root = new Client({ endpoints, auth: { name: 'root', password: 'secret' } });
  t.after(() => root.close({ drainMs: 0 }));
  await root.put('a', '1');
  assert.equal((await root.get('a'))?.value, '1');
  assert.equal((await new Members(root).list()).length, 1);
  const anonymous = new Client({ endpoints });
  t.after(() => anonymous.close({ drainMs: 0 }));
  await assert.rejects(anonymous.get('a'), { code: 'user_name_empty' });
});

test('a gateway transfers the leadership, and reports members that do not answer', async (t) => {
  const { members: etcd, endpoints } = await startGateways(t, { members: 3, gateways: 1 });
  const client = new Client({ endpoints });
  t.after(() => client.close({ drainMs: 0 }));
  const [members, maintenance] = [new Members(client), new Maintenance(client)];
  await until('all members are healthy', async () => (await memberFaultOf(client)) === undefined);
  const { leaderId } = await maintenance.status();
  // The member b is killed later. As the leader, it would leave the others with a fault too.
  const other = (await members.list()).find(
    ({ memberId, name }) => memberId !== leaderId && name !== 'b',
  );
  assert.ok(other !== undefined, 'there is one leader');
  await maintenance.moveLeader(other.memberId);
  await until('the other member leads', async () => {
    return (await maintenance.status()).leaderId === other.memberId;
  });
  await until('all members are healthy', async () => (await memberFaultOf(client)) === undefined);
  const [, second] = etcd;
  await second?.kill();
  const fault = await until('the gateway has found the fault', () => memberFaultOf(client));
  assert.match(fault, /^member b is not responding at http:.* \(connection refused\)$/);
  const { code, stdout } = await lockstep(['health', '--cluster', '--endpoints', endpoints.join()]);
  assert.match(stdout, /^b is unhealthy: member b is not responding/m);
  assert.equal(code, 1);
});

test('after a drain, a gateway reports a member that has frozen just now', async (t) => {
  const { members: etcd, endpoints } = await startGateways(t, { members: 3, gateways: 1 });
  await using client = new Client({ endpoints });
  await until('all members are healthy', async () => (await memberFaultOf(client)) === undefined);
  etcd[2]?.pause();
  assert.match((await memberFaultOf(client, {}, 'b')) ?? '', /is not responding|do not answer/);
  etcd[2]?.resume();
});

test("etcd's clients find the gateway in the member list, so that they stay at it", async (t) => {
  const { members: etcd, endpoints } = await startGateways(t, { members: 3, gateways: 1 });
  const [endpoint = ''] = endpoints;
  const etcdctl = (...args: string[]) =>
    spawnSync('etcdctl', ['--endpoints', endpoint, ...args], {
      env: { ...process.env, ETCDCTL_API: '3' },
      encoding: 'utf8',
    });
  const { members } = JSON.parse(etcdctl('member', 'list', '--write-out', 'json').stdout);
  assert.equal(members.length, etcd.length);
  for (const { clientURLs } of members) assert.deepEqual(clientURLs, [`http://${endpoint}`]);
  const health = etcdctl('endpoint', 'health', '--cluster');
  assert.match(health.stdout + health.stderr, new RegExp(`${endpoint} is healthy`));
});
