import assert from 'node:assert/strict';
import fs, { mkdirSync, readdirSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { recoverMember, restoreBackup } from '@lockstep/server/backup';
import {
  everything,
  savedState,
  segmentBytes,
  withMember,
} from '../../../test/support/members/saved-state.ts';
import { runScript } from '../../../test/support/processes/script-process.ts';
import { killAtEachChange } from '../support/crash-points.ts';
import { mountedOn } from '../support/mounts.ts';

const alone = {
  name: 'default',
  initialCluster: [{ name: 'default', address: '127.0.0.1:2380' }],
  initialClusterToken: 'lockstep',
  segmentBytes,
};

test('a restore writes into the given directory, even through a symbolic link', async (t) => {
  const { directory, file } = await savedState(t);
  const [volume, link] = [join(directory, 'volume'), join(directory, 'link')];
  // New ext4 file systems contain this directory.
  mkdirSync(join(volume, 'lost+found'), { recursive: true });
  symlinkSync(volume, link);
  const { ino } = statSync(volume);
  const before = readdirSync(directory);
  assert.equal((await restoreBackup({ ...alone, file, dataDir: link })).keys, 3);
  assert.equal(statSync(volume).ino, ino);
  assert.deepEqual(readdirSync(directory), before, 'no file is created next to the directory');
  assert.equal((await withMember(link, everything)).kvs.length, 3);
});

test('files that root restores or recovers belong to the owner of the directory', {
  skip: process.getuid?.() !== 0 && 'needs root',
}, async (t) => {
  const { directory, file } = await savedState(t);
  const dataDir = join(directory, 'volume');
  mkdirSync(dataDir);
  fs.chownSync(dataDir, 65_534, 65_534);
  const owners = () =>
    new Set(readdirSync(dataDir).map((name) => statSync(join(dataDir, name)).uid));
  await restoreBackup({ ...alone, file, dataDir });
  assert.deepEqual(owners(), new Set([65_534]));
  await recoverMember({ dataDir, segmentBytes, confirmed: true });
  assert.deepEqual(owners(), new Set([65_534]));
});

test('a mount point can be the target of a restore and of a recovery', async (t) => {
  const { directory, file } = await savedState(t);
  const dataDir = join(directory, 'volume');
  mkdirSync(dataDir);
  const through = mountedOn(dataDir);
  if (through === undefined) t.diagnostic('nothing can be mounted here: it is a plain directory');
  const script = `
    import { recoverMember, restoreBackup } from '@lockstep/server/backup';
    const place = ${JSON.stringify({ dataDir, segmentBytes })};
    const restored = await restoreBackup({ ...place, ...${JSON.stringify({ ...alone, file })} });
    const recovered = await recoverMember({ ...place, confirmed: true });
    console.log(restored.keys, recovered.keys);`;
  assert.deepEqual(await runScript(t, script, through), { code: 0, out: '3 3\n', err: '' });
  if (through !== undefined)
    assert.deepEqual(readdirSync(dataDir), [], 'the file system was not mounted');
});

test('an interrupted restore can be run again, and no member starts on its files', async (t) => {
  const { directory, file } = await savedState(t);
  const dataDir = join(directory, 'target');
  const restore = () => restoreBackup({ ...alone, file, dataDir });
  let refused = 0;
  await killAtEachChange(
    () => rmSync(dataDir, { recursive: true, force: true }),
    restore,
    async (cut) => {
      const isBegun =
        readdirSync(directory).includes('target') && readdirSync(dataDir).includes('identity.json');
      if (isBegun) {
        refused++;
        await assert.rejects(
          withMember(dataDir, everything),
          /restore into .* was interrupted\. Run "lockstep snapshot restore" again/,
        );
      }
      assert.equal((await restore()).keys, 3, `cut off at change ${cut}`);
    },
  );
  assert.ok(refused > 1, `${refused} were refused`);
  assert.equal((await withMember(dataDir, everything)).kvs.length, 3);
});

test('a second restore into the same directory is always refused and does not affect the first restore', async (t) => {
  const { directory, file } = await savedState(t);
  const dataDir = join(directory, 'target');
  const restore = () => restoreBackup({ ...alone, file, dataDir });
  const others: Promise<unknown>[] = [];
  const { rename, renameSync } = fs;
  const startAnother = () =>
    others.push(assert.rejects(restore(), /in use by another member|is not empty/));
  // Start another restore each time the first restore renames a file.
  t.mock.method(fs, 'renameSync', (from: string, to: string) => {
    renameSync(from, to);
    startAnother();
  });
  t.mock.method(fs, 'rename', (from: string, to: string, done: fs.NoParamCallback) =>
    rename(from, to, (error) => {
      startAnother();
      done(error);
    }),
  );
  const { clusterId } = await restore();
  await Promise.all(others);
  assert.ok(others.length > 3, `${others.length} others`);
  const { header, kvs } = await withMember(dataDir, everything);
  assert.deepEqual([header.clusterId, kvs.length], [clusterId, 3]);
});

test('a restore for a name outside the initial cluster is refused and creates no file', async (t) => {
  const { directory, file } = await savedState(t);
  const dataDir = join(directory, 'target');
  await assert.rejects(
    restoreBackup({ ...alone, file, dataDir, name: 'b' }),
    /the initial cluster has no member named "b"; valid names are default$/,
  );
  assert.equal(readdirSync(directory).includes('target'), false);
});

test('restores in place keep the old files, and with the clock their revisions rise', async (t) => {
  const { file, dataDir } = await savedState(t);
  const initialCluster = [...alone.initialCluster, { name: 'b', address: '127.0.0.1:1' }];
  const options = { ...alone, initialCluster, file, dataDir, revisionBump: 'clock' } as const;
  const restoreAt = (wallMs: number) => {
    const now = t.mock.method(Date, 'now', () => wallMs);
    return restoreBackup({ ...options, inPlace: true }).finally(() => now.mock.restore());
  };
  const first = await restoreAt(Date.UTC(2030, 0));
  const second = await restoreAt(Date.UTC(2030, 0) + 1_500);
  assert.equal(second.revision - first.revision, 1.5 * 65_536);
  assert.notEqual(second.clusterId, first.clusterId);
  await assert.rejects(restoreAt(0), /the system clock \(1970.*Fix the clock/);
  await assert.rejects(
    restoreBackup({ ...options, dataDir: `${dataDir}-new` }),
    /each separately restored member a different revision/,
  );
  assert.deepEqual(
    readdirSync(dataDir).filter((name) => name.startsWith('old')),
    ['old', 'old-1'],
  );
  const { header, kvs } = await withMember(dataDir, everything);
  assert.deepEqual([header.revision, kvs.length], [second.revision, 3]);
});
