/** A member behind a slow link catches up while clients keep writing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Stage } from './stage.ts';

const quotaBytes = 8 * 1024 * 1024;
const linkBytesPerSecond = 400_000;
const value = 'x'.repeat(40_000);

/** Starts a cluster that is `percent` full, on members with as little memory as the quota allows. */
async function start(t, percent) {
  const log = [];
  const trace = (line) => log.push(line);
  const settings = { quotaBytes, logBytesKept: quotaBytes / 16 };
  const options = { seed: 1, route: 'member list', role: 'follower', settings, trace };
  const stage = await Stage.start(options);
  t.after(() => stage.close());
  const { world, first } = stage;
  for (const { host } of world.members) host.member.options.stateBytesMax = 1.25 * quotaBytes;
  const client = stage.bystander();
  const keys = Math.floor((quotaBytes * percent) / 100 / value.length);
  const failures = [];
  let writes = 0;
  const put = () => client.put(`k/${(writes++ * 37) % keys}`, value);
  return {
    world,
    first,
    failures,
    status: () => first.service.status(),
    lines: (event) => log.filter((line) => line.includes(` ${event}: `)),
    async restartBehindSlowLink() {
      first.host.kill();
      first.disconnect();
      for (let n = 0; n < keys; n++) await world.advanceUntil(put());
      world.peers.throttle(first.host.peerAddress, linkBytesPerSecond);
      first.host.start();
    },
    /** Writes at a share of the link's speed. */
    async write(share, ms) {
      const everyMs = (1_000 * value.length) / (share * linkBytesPerSecond);
      for (let passed = 0; passed < ms; passed += everyMs) {
        put().catch((error) => failures.push(error));
        await world.advance(everyMs);
      }
    },
  };
}

for (const percent of [50, 88]) {
  test(`one snapshot is enough for a store that is ${percent}% full, at a quarter of the link's speed`, async (t) => {
    const { restartBehindSlowLink, write, lines, status, failures } = await start(t, percent);
    await restartBehindSlowLink();
    await write(1 / 4, 6_000);
    assert.equal(status().isRecovering, true);
    await write(1 / 4, 30_000);
    assert.equal(lines('snapshot_installed').length, 1);
    assert.deepEqual([status().unhealthy, status().isRecovering], [undefined, false]);
    assert.deepEqual([failures, lines('catch_up_restarted')], [[], []]);
  });
}

test('writes that outpace a transfer are logged with the remedy, and never rejected', async (t) => {
  const { world, restartBehindSlowLink, write, lines, status, failures } = await start(t, 50);
  await restartBehindSlowLink();
  for (let second = 0; second < 15; second++) {
    await write(2, 1_000);
    assert.ok(world.leader.host.member.raft.logBytes < 0.6 * quotaBytes);
  }
  assert.match(lines('catch_up_restarted')[0], /a will need another snapshot.*--log-bytes-kept/);
  assert.deepEqual(failures, []);
  await write(1 / 4, 40_000);
  assert.equal(status().unhealthy, undefined);
});

test('a member that falls behind under load alone is not recovering', async (t) => {
  const { world, first, write, lines, status } = await start(t, 50);
  await write(20, 600);
  world.peers.throttle(first.host.peerAddress, linkBytesPerSecond);
  await write(2, 7_000);
  assert.deepEqual([status().unhealthy, status().isRecovering], ['catching_up', false]);
  await write(1 / 4, 20_000);
  assert.equal(status().unhealthy, undefined);
  assert.deepEqual([lines('snapshot_installed'), lines('catch_up_restarted')], [[], []]);
});

test('a member that is replaying the log that it missed is recovering', async (t) => {
  const { world, restartBehindSlowLink, lines, status } = await start(t, 50);
  for (const { host } of world.members) host.member.options.retention.bytes = quotaBytes;
  await restartBehindSlowLink();
  const lost = lines('leader_lost').length;
  await world.advance(1_500);
  assert.equal(status().isRecovering, false, 'a short catch-up turns nobody away');
  await world.advance(5_000);
  assert.equal(status().isRecovering, true);
  await world.advance(10_000);
  assert.deepEqual([status().isRecovering, lines('snapshot_installed')], [false, []]);
  assert.deepEqual([lines('leader_lost').length, lines('peer_down').length], [lost, 2]);
});
