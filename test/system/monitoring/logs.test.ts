/**
 * Tests the default log of `lockstep serve`: a line for each important event, and none for a
 * request.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { gatewaysTo } from '../../support/gateways/gateways.ts';
import { http, until } from '../../support/processes/processes.ts';
import { MemberProcess, planMembers, startCluster } from '../../support/processes/real-cluster.ts';
import type { Server } from '../../support/processes/server.ts';

type Line = Readonly<Record<string, unknown>>;

/** Returns the JSON lines of the output, without the start-up text. */
function linesOf(member: Server): Line[] {
  const whole = member.program.stdout.split('\n').slice(0, -1);
  return whole.filter((text) => text.startsWith('{')).map((text) => JSON.parse(text));
}

async function line(member: Server, event: string, fields: Line = {}): Promise<Line> {
  const fits = (one: Line): boolean =>
    one.event === event && Object.entries(fields).every(([name, value]) => one[name] === value);
  return until(`${member.name} logs ${event}`, () => linesOf(member).find(fits), member);
}

function put(member: MemberProcess, key: string, value = 'x') {
  return http(member.address, `/v1/kv/${key}`, { method: 'PUT', body: value });
}

test('a member logs its start, leadership, snapshots, compactions, alarms and stop', async (t) => {
  const flags = ['--quota-bytes', '3145728', '--snapshot-bytes-min', '1048576'];
  const cluster = await startCluster(t, 1, [...flags, '--wal-segment-bytes', '1048576']);
  const member = cluster.member(0);
  const started = await line(member, 'started', { level: 'info', member: 'a' });
  assert.equal(started.clientAddress, member.address);
  for (const field of ['memberId', 'clusterId', 'peerAddress', 'version', 'index', 'revision']) {
    assert.notEqual(started[field], undefined, field);
  }
  await line(member, 'became_leader', { term: (await member.status()).raftTerm });
  const first = await line(member, 'cluster_version_raised', { level: 'info' });
  assert.equal(first.msg, `the cluster version is ${first.version}`);
  const quiet = linesOf(member).length;
  for (let at = 0; at < 50; at++) await put(member, `k${at}`);
  await http(member.address, '/v1/no.such.method', { method: 'POST', body: '{' });
  assert.equal(linesOf(member).length, quiet, 'a request is not logged');
  const compact = { method: 'POST', body: '{"revision":40}' };
  assert.equal((await http(member.address, '/v1/kv.compact', compact)).status, 200);
  await line(member, 'compacted', { level: 'info', revision: 40 });
  for (let at = 0; at < 4; at++) await put(member, `k${at}`, 'x'.repeat(1024 * 1024));
  await line(member, 'snapshot_saved', { level: 'info' });
  await line(member, 'alarm_raised', { level: 'warn', alarm: 'nospace', of: 'a' });
  assert.deepEqual(await member.stop(), { code: 0, signal: null }, member.describe());
  // A sole member may save a snapshot while it shuts down.
  assert.equal(
    linesOf(member).findLast(({ event }) => event !== 'snapshot_saved')?.event,
    'stopping',
  );
});

test('a member and its gateway log a slow read, but not a long poll or the wait for a lock', async (t) => {
  const member = (await startCluster(t, 1)).member(0);
  const { gateways } = await gatewaysTo(t, [`http://${member.address}`], 1);
  const [gateway] = gateways;
  assert(gateway !== undefined);
  const post = async (path: string, body: object) => {
    const response = await http(gateway.address, path, {
      method: 'POST',
      body: JSON.stringify(body),
    });
    assert.equal(response.status, 200, path);
    return JSON.parse(response.body);
  };
  const held = await post('/v3/lock/lock', { name: btoa('lock') });
  const { revision } = (await post('/v1/kv.put', { key: 'polled', value: '' })).header;
  const waits = [
    // The lock's next waiter takes one revision, its release a second, and the put a third.
    post('/v1/kv.range', { prefix: 'slow/', minRevision: revision + 3 }),
    post('/v3/lock/lock', { name: btoa('lock') }),
    http(gateway.address, `/v1/kv/polled?changedSince=${revision}`),
  ];
  await setTimeout(1_500);
  await post('/v3/lock/unlock', { key: held.key });
  await put(member, 'polled');
  await Promise.all(waits);
  for (const server of [gateway, member]) {
    const fields = { level: 'warn', method: 'kv.range', key: 'slow/', address: '127.0.0.1' };
    await line(server, 'slow_request', fields);
    // Repeats are logged at the stop. Writes may really be slow on a busy machine.
    await server.stop();
    const reads = linesOf(server).filter(({ method }) => /range$|watch/.test(String(method)));
    assert.equal(reads.length, 1, server.describe());
  }
});

test('members log the leader, and the loss and return of another member', async (t) => {
  const cluster = await startCluster(t, 3);
  const { leader, term } = await cluster.leader();
  const [other, third] = cluster.others(leader) as [MemberProcess, MemberProcess];
  await line(leader, 'became_leader', { term });
  await line(other, 'leader_elected', { leader: leader.name, term });
  await line(other, 'joined');
  await line(other, 'peer_up', { peer: leader.name });
  await leader.kill();
  await line(other, 'peer_down', { level: 'warn', peer: leader.name });
  await line(other, 'leader_lost', { level: 'warn', leader: leader.name });
  const next = await cluster.leader([other, third]);
  await line(next.leader, 'became_leader', { term: next.term });
  leader.start();
  await leader.ready();
  await line(leader, 'leader_elected', { leader: next.leader.name });
  await line(other, 'peer_up', { peer: leader.name });
  await next.leader.stop();
  await line(next.leader, 'stepped_down');
  assert.ok(!linesOf(next.leader).some(({ event }) => event === 'failed'));
});

test('a member that waits for the others logs which ones it cannot reach, and why', async (t) => {
  const [plan, second, third] = await planMembers(3);
  assert(plan !== undefined);
  const member = new MemberProcess(plan);
  t.after(() => member.kill());
  member.start();
  const { reason } = await line(member, 'no_leader', { level: 'warn' });
  for (const other of [second, third]) {
    const text = `not connected to ${other?.name} at ${other?.peerAddress}: connection refused`;
    assert.ok(String(reason).includes(text), String(reason));
  }
});
