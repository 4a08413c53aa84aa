/** Backups and history never cause rejected writes on a store whose data fits its quota. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MachineRestorer } from '../../../server/src/core/state-restorer.ts';
import { BackupDecoder } from '../../../server/src/storage/snapshots/backup-decoder.ts';
import { Stage } from './stage.ts';

const quotaBytes = 4 * 1024 * 1024;
const value = 'x'.repeat(quotaBytes / 100);
const local = { serializable: true, minRevision: 0 };

/** Starts a cluster that is `percent` full, on members with as little memory as the quota allows. */
async function start(t, percent, role = 'leader') {
  const log = [];
  const trace = (line) => log.push(line);
  const settings = { quotaBytes };
  const stage = await Stage.start({ seed: 1, route: 'member list', role, settings, trace });
  t.after(() => stage.close());
  const { world, first } = stage;
  for (const { host } of world.members) host.member.options.stateBytesMax = 1.25 * quotaBytes;
  const client = stage.client();
  const write = async (count, keyOf = (n) => `k/${n % percent}`) => {
    for (let n = 0; n < count; n++) await world.advanceUntil(client.put(keyOf(n), value));
  };
  await write(percent);
  return {
    world,
    first,
    write,
    count: (event) => log.filter((line) => line.includes(` ${event}: `)).length,
    begin: (format) => world.advanceUntil(first.store.snapshot(local, format)),
    async finish(stream) {
      const parts = [];
      for (;;) {
        const part = await world.advanceUntil(stream.next());
        if (part === undefined) return Buffer.concat(parts);
        parts.push(part.slice());
      }
    },
  };
}

test('a slow backup completes while a key is overwritten with several times the quota', async (t) => {
  const { first, write, count, begin, finish } = await start(t, 50);
  const hash = first.host.member.machine.hash();
  const stream = await begin();
  await write(300, () => 'k/0');
  const restorer = new MachineRestorer();
  const decoder = new BackupDecoder('the backup', (chunk) => restorer.push(chunk));
  decoder.push(await finish(stream));
  decoder.finish();
  assert.equal(restorer.finish().hash(), hash);
  assert.deepEqual([count('alarm_raised'), count('backup_canceled')], [0, 0]);
});

for (const [role, format] of [
  ['leader', undefined],
  ['follower', 'etcd'],
]) {
  test(`a ${role} cancels a backup rather than reject writes, and the next one succeeds`, async (t) => {
    const { first, write, count, begin, finish } = await start(t, 75, role);
    const stream = await begin(format);
    await write(150);
    const message = /backup of revision \d+ was canceled .* MiB .* download it faster/;
    await assert.rejects(finish(stream), { code: 'too_many_requests', message });
    assert.deepEqual([count('alarm_raised'), count('backup_canceled')], [0, 1]);
    assert.match(first.store.status().errors.join(), message);
    await finish(await begin(format));
    assert.doesNotMatch(first.store.status().errors.join(), message);
  });
}

test('a burst of writes to a nearly full store waits for the compaction', async (t) => {
  const { write, count } = await start(t, 88);
  await write(200);
  assert.equal(count('alarm_raised'), 0);
});

test('a store that is really full still rejects writes, and can be backed up', async (t) => {
  const { write, count, begin, finish, world } = await start(t, 88);
  const stream = await begin();
  await assert.rejects(
    write(20, (n) => `more/${n}`),
    { code: 'no_space' },
  );
  await world.advance(1_000);
  assert.ok((await finish(stream)).length > 0.88 * quotaBytes);
  assert.deepEqual([count('alarm_raised'), count('backup_canceled')], [3, 0]);
});
