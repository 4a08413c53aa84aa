/** A snapshot crosses a slow link while the cluster needs its receiver, or changes its leader. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Stage } from './stage.ts';

/** 5 Mbit/s. */
const linkBytesPerSecond = 625_000;
const storeBytes = 12_000_000;
const transferMs = (1_000 * storeBytes) / linkBytesPerSecond;

/** Returns a cluster whose first member began to receive a snapshot three seconds ago. */
async function startTransfer(t, valueBytes) {
  const log = [];
  const trace = (line) => log.push(line);
  const settings = { logBytesKept: 500_000 };
  const options = { seed: 1, route: 'member list', role: 'follower', settings, trace };
  const stage = await Stage.start(options);
  t.after(() => stage.close());
  const { world } = stage;
  const [receiver, leader, other] = world.members;
  const client = stage.bystander();
  receiver.host.kill();
  receiver.disconnect();
  for (let n = 0; n < storeBytes / valueBytes; n++)
    await world.advanceUntil(client.put(`k/${n}`, 'x'.repeat(valueBytes)));
  world.peers.throttle(receiver.host.peerAddress, linkBytesPerSecond);
  receiver.host.start();
  await world.advance(3_000);
  log.length = 0;
  const lines = (event) => log.filter((line) => line.includes(` ${event}: `));
  return { stage, world, receiver, leader, other, lines };
}

for (const valueBytes of [40_000, 1_500_000]) {
  test(`writes resume after one transfer if the quorum needs its receiver (values of ${valueBytes} bytes)`, async (t) => {
    const { stage, world, leader, other, lines } = await startTransfer(t, valueBytes);
    const { term } = leader.host.member.raft;
    const startedAt = world.now;
    other.host.kill();
    other.disconnect();
    await world.advance(transferMs - 2_000);
    await world.advanceUntil(stage.client(leader).put('after', 'one transfer'));
    assert.ok(world.now - startedAt < transferMs, `after ${world.now - startedAt} ms`);
    assert.equal(lines('snapshot_installed').length, 1);
    assert.deepEqual([lines('leader_lost'), leader.host.member.raft.term], [[], term]);
  });
}

test('a receiver votes for another leader once the transfer and the heartbeats have stopped', async (t) => {
  const { world, receiver, leader, other } = await startTransfer(t, 40_000);
  // The link stays open, and still carries pings.
  leader.host.member.snapshots.step = () => false;
  leader.host.member.raft.take = () => undefined;
  leader.host.member.raft.step = () => {};
  await world.advance(6_000);
  assert.equal(receiver.service.status().leaderId, other.service.status().memberId);
});

test('a former leader stops sending, and the new one needs one transfer', async (t) => {
  const { world, receiver, leader, other, lines } = await startTransfer(t, 40_000);
  const { member } = leader.host;
  const { traffic } = member.links.peer(receiver.service.status().memberId);
  member.moveLeader(other.service.status().memberId, () => {});
  await world.advance(1_000);
  const { sentBytes } = traffic;
  await world.advance(transferMs + 1_000);
  assert.ok(traffic.sentBytes - sentBytes < 10_000, `${traffic.sentBytes - sentBytes} more bytes`);
  assert.equal(lines('snapshot_installed').length, 1);
});

test('a leader that steps down without a successor finishes its transfer', async (t) => {
  const { world, receiver, leader, other, lines } = await startTransfer(t, 40_000);
  other.host.kill();
  other.disconnect();
  // Only the receiver's Raft messages are lost, because they use the link that it has dialed.
  world.peers.firewall(receiver.host.peerAddress, leader.host.peerAddress);
  await world.advance(transferMs - 1_000);
  assert.notEqual(leader.host.member.raft.role, 'leader');
  assert.equal(lines('snapshot_installed').length, 1);
});
