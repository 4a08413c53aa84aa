import assert from 'node:assert/strict';
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statfsSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { lockstep, startLockstep } from '../../test/support/command.ts';
import { http, openApis } from '../../test/support/members/apis.ts';
import { backupOf } from '../../test/support/members/secured-apis.ts';

const others = ['lockstep-mine.snap', 'notes.txt'];
const old = ['lockstep-2026-01-01T00-00-00Z.snap', 'lockstep-2026-01-02T00-00-00Z.snap'];

async function prepared(t: TestContext) {
  const open = await openApis(t);
  const { apis, store } = open;
  const into = mkdtempSync(join(tmpdir(), 'lockstep-schedule-'));
  t.after(() => rmSync(into, { recursive: true, force: true }));
  for (const name of [...old, ...others]) writeFileSync(join(into, name), '');
  const schedule = ['snapshot', 'schedule', into, '--endpoints', apis.address];
  const counts = async () => /^lockstep_last_backup/m.test((await http(open, '/metrics')).text);
  return { counts, store, into, schedule };
}

test('snapshot schedule --once saves a backup and deletes the oldest of its own files', async (t) => {
  const { store, into, schedule } = await prepared(t);
  const { exitCode, stdout, stderr } = await lockstep([...schedule, '--once', '--keep', '2']);
  assert.equal(exitCode, 0, stderr);
  assert.match(stdout.toString(), /^Saved revision .*\nDeleted .*2026-01-01T00-00-00Z.snap\n$/);
  const [kept, saved = '', ...rest] = readdirSync(into).sort();
  assert.deepEqual([kept, rest], [old[1], others]);
  assert.deepEqual(new Uint8Array(readFileSync(join(into, saved))), await backupOf(store));
});

test('snapshot schedule keeps the new backup, also beside files that a wrong clock has dated', async (t) => {
  const { into, schedule } = await prepared(t);
  const ahead = 'lockstep-2999-01-01T00-00-00Z.snap';
  writeFileSync(join(into, ahead), '');
  const { stdout } = await lockstep([...schedule, '--once', '--keep', '2']);
  const [kept, saved = '', ...rest] = readdirSync(into).sort();
  assert.deepEqual([kept, rest], [old[1], others]);
  assert.ok(`${stdout}`.split('\n')[0].includes(saved), `${stdout}`);
});

test('snapshot schedule keeps a backup with writes that the store has lost', async (t) => {
  const { into, schedule } = await prepared(t);
  writeFileSync(join(into, old[0]), await backupWithLostWrite(t));
  const { stderr } = await lockstep([...schedule, '--once', '--keep', '1']);
  assert.match(stderr, /kept .*2026-01-01T00-00-00Z.snap: .*writes that the store has lost/);
  assert.deepEqual(
    old.map((name) => readdirSync(into).includes(name)),
    [true, false],
  );
});

test('snapshot schedule deletes a backup that was cut off before an older one', async (t) => {
  const { store, into, schedule } = await prepared(t);
  const whole = await backupOf(store);
  writeFileSync(join(into, old[0]), whole);
  writeFileSync(join(into, old[1]), whole.subarray(0, 100));
  const { stderr } = await lockstep([...schedule, '--once', '--keep', '2']);
  assert.match(stderr, /2026-01-02T00-00-00Z.snap was truncated/);
  assert.deepEqual(
    old.map((name) => readdirSync(into).includes(name)),
    [true, false],
  );
});

test('snapshot schedule requests no backup that cannot fit', async (t) => {
  const { into, schedule } = await prepared(t);
  const { bavail, bsize } = statfsSync(into);
  // A sparse file uses no disk space.
  truncateSync(join(into, old[1]), 2 * bavail * bsize);
  const { exitCode, stderr } = await lockstep([...schedule, '--once']);
  assert.equal(exitCode, 1);
  assert.match(stderr, /not enough for a backup/);
});

test('snapshot schedule deletes nothing if a backup fails', async (t) => {
  const { store, into, schedule } = await prepared(t);
  store.snapshots.parts = [(await backupOf(store)).subarray(0, -1)];
  const { exitCode, stderr } = await lockstep([...schedule, '--once', '--keep', '1']);
  assert.equal(exitCode, 1, stderr);
  assert.deepEqual(readdirSync(into).sort(), [...old, ...others]);
});

test('snapshot schedule saves backups until it is stopped', async (t) => {
  const { into, schedule } = await prepared(t);
  const running = startLockstep([...schedule, '--every', '1s', '--keep', '1']);
  await running.seen(`Deleted ${join(into, old[1] ?? '')}`);
  const [first = ''] = readdirSync(into).sort();
  await running.seen(`Deleted ${join(into, first)}`);
  running.stop('SIGTERM');
  assert.equal((await running.done).exitCode, 0);
});

test('[W-56] the member counts a backup only when its file is safe', async (t) => {
  const { store, counts, schedule } = await prepared(t);
  const whole = await backupOf(store);
  store.snapshots.parts = [whole.subarray(0, -1)];
  assert.deepEqual(
    [(await lockstep([...schedule, '--once'])).exitCode, await counts()],
    [1, false],
  );
  store.snapshots.parts = [whole];
  assert.deepEqual([(await lockstep([...schedule, '--once'])).stderr, await counts()], ['', true]);
});

test('snapshot schedule frees a full disk first, but keeps the newest intact backup', async (t) => {
  const { store, into, schedule } = await prepared(t);
  const whole = await backupOf(store);
  writeFileSync(join(into, old[0]), whole);
  const { bavail, bsize } = statfsSync(into);
  truncateSync(join(into, old[1]), 2 * bavail * bsize);
  store.snapshots.parts = [whole.subarray(0, -1)];
  const { stderr } = await lockstep([...schedule, '--once', '--keep', '1']);
  assert.match(stderr, /deleted 1 old backup to make space.*not a valid snapshot/s);
  assert.deepEqual(readdirSync(into).sort(), [old[0], ...others]);
});

test('snapshot schedule removes the temporary file of a killed run, and no other', async (t) => {
  const { into, schedule } = await prepared(t);
  const [killed, running, foreign] = [...old, others[0]].map(
    (name) => `${name}.0123456789abcdef.part`,
  );
  for (const name of [killed, running, foreign]) writeFileSync(join(into, name), '');
  for (const name of [killed, foreign]) utimesSync(join(into, name), 0, 0);
  await lockstep([...schedule, '--once']);
  assert.deepEqual(
    readdirSync(into)
      .filter((name) => name.endsWith('.part'))
      .sort(),
    [running, foreign],
  );
});

async function backupWithLostWrite(t: TestContext): Promise<Uint8Array> {
  const earlier = await openApis(t);
  await http(earlier, '/v1/kv/lost', { method: 'PUT', body: '1' });
  return backupOf(earlier.store);
}

test('snapshot schedule keeps backups with lost writes on a full disk too', async (t) => {
  const { into, schedule } = await prepared(t);
  const lost = await backupWithLostWrite(t);
  for (const name of old) writeFileSync(join(into, name), lost);
  const huge = join(into, 'lockstep-2026-01-03T00-00-00Z.snap');
  const { bavail, bsize } = statfsSync(into);
  writeFileSync(huge, '');
  truncateSync(huge, 2 * bavail * bsize);
  const { stderr } = await lockstep([...schedule, '--once', '--keep', '1']);
  assert.match(stderr, /deleted 1 old backup to make space/);
  for (const name of old) assert.ok(readdirSync(into).includes(name), name);
});

test('snapshot schedule does not count the backups that it never deletes', async (t) => {
  const { store, into, schedule } = await prepared(t);
  writeFileSync(join(into, old[0]), await backupOf(store));
  writeFileSync(join(into, old[1]), await backupWithLostWrite(t));
  assert.equal((await lockstep([...schedule, '--once', '--keep', '2'])).exitCode, 0);
  for (const name of old) assert.ok(readdirSync(into).includes(name), name);
});
