import assert from 'node:assert/strict';
import promises from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { test } from 'node:test';
import { FakeRoot } from '../../../test/support/fake-root.ts';
import { findFullDisk } from './full-disk.ts';
import { installCommand } from './install-command.ts';
import { LinuxInstaller } from './linux-installer.ts';

const versions = {
  note: async () => {},
  missingAmong: async () => [],
  installedAmong: async () => undefined,
};

/** Returns a host whose kernel and initramfs take 60 MB, and the free space on its disks. */
async function hostWith(t, disks) {
  const root = new FakeRoot(t);
  for (const name of ['vmlinuz-6.1', 'initrd.img-6.1']) {
    root.write(`boot/${name}`);
    await promises.truncate(`${root.path}/boot/${name}`, 30_000_000);
  }
  const { mock } = t.mock.method(promises, 'statfs', async (path) => {
    const {
      megabytes = 9_000,
      files = 1e6,
      ffree = files,
    } = disks[path.slice(root.path.length)] ?? {};
    return { bsize: 1_000_000, blocks: 10_000, bfree: megabytes, files, ffree };
  });
  syncBuiltinESMExports();
  t.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
  return root;
}

for (const [what, disks, expected] of [
  [
    'a /boot without room for a kernel',
    { '/boot': { megabytes: 59 } },
    '/boot has only 59 MB free',
  ],
  ['a small /boot with room for one', { '/boot': { megabytes: 61 } }, undefined],
  ['a full /var', { '/var': { megabytes: 3 } }, '/var has only 3 MB free'],
  ['a lack of inodes', { '/usr': { ffree: 2 } }, '/usr has only 2 free inodes'],
  ['a file system without inodes', { '/': { files: 0 } }, undefined],
]) {
  test(`${what} ${expected ? 'counts' : 'does not count'} as a full disk`, async (t) => {
    assert.equal(await findFullDisk((await hostWith(t, disks)).path), expected);
  });
}

test('a full disk is only reported after a failed installation, and until there is space', async (t) => {
  const disks = { '/boot': { megabytes: 1 } };
  const installer = new LinuxInstaller({
    system: installCommand('true', process.env),
    job: {
      run: async () => ({ code: 1, outputTail: 'No space left on device', startedAt: 0 }),
      isRunning: async () => false,
    },
    versions: { ...versions, installedAmong: async () => ['curl=2'] },
    root: (await hostWith(t, disks)).path,
    env: {},
  });
  const install = () =>
    installer.install({ grant: '1', packages: ['curl=2', 'linux=2'] }, t.signal);
  assert.equal(await installer.obstacle(), undefined);
  const { isDiskFull, why } = await install();
  assert.equal(isDiskFull, true);
  assert.match(why, /^\/boot has only 1 MB free; linux=2 failed to install; /);
  assert.equal(
    (await installer.obstacle()).why,
    '/boot has only 1 MB free and linux=2 failed to install, so free up space there',
  );
  disks['/boot'].megabytes = 100;
  assert.equal(await installer.obstacle(), undefined);
  assert.equal((await install()).isDiskFull, undefined, 'the wording of the error is no evidence');
});

/** Returns a restarted installer whose installation of `packages` a full disk has interrupted. */
async function afterFullDisk(t) {
  const disks = { '/boot': { megabytes: 1 } };
  const root = await hostWith(t, disks);
  const setState = (state) =>
    root.write('var/lib/dpkg/status', `Package: linux\nStatus: install ok ${state}\n`);
  const start = () =>
    new LinuxInstaller({
      system: installCommand('true', process.env),
      job: {
        async run() {
          const isFull = disks['/boot'].megabytes === 1;
          setState(isFull ? 'half-configured' : 'installed');
          return { code: Number(isFull), outputTail: '', startedAt: 0 };
        },
        isRunning: async () => false,
      },
      versions,
      root: root.path,
      folder: `${root.path}/state`,
      env: {},
    });
  const packages = ['linux=2'];
  await start().install({ grant: '1', packages }, t.signal);
  const freeSpace = () => Object.assign(disks['/boot'], { megabytes: 100 });
  return { installer: start(), packages, freeSpace };
}

test('once there is space, even a restarted agent finishes what a full disk left half-installed', async (t) => {
  const { installer, packages, freeSpace } = await afterFullDisk(t);
  assert.match(
    (await installer.obstacle()).why,
    /linux=2 failed to install, so free up space there$/,
  );
  freeSpace();
  assert.deepEqual(
    [await installer.pending(t.signal), await installer.obstacle()],
    [{ packages }, undefined],
  );
});

for (const order of ['before', 'after']) {
  test(`a blocked installation is finished if space is freed ${order} the block is lifted`, async (t) => {
    const { installer, packages, freeSpace } = await afterFullDisk(t);
    installer.skipUpdates(packages);
    assert.match(
      (await installer.obstacle()).why,
      /free up space there first: .* installing linux;/,
    );
    const steps = [freeSpace, () => installer.skipUpdates([])];
    const [first, second] = order === 'before' ? steps : steps.toReversed();
    first();
    assert.match(
      (await installer.obstacle()).why,
      order === 'before' ? /^dpkg has not/ : /free up/,
    );
    second();
    assert.deepEqual(
      [await installer.pending(t.signal), await installer.obstacle()],
      [{ packages }, undefined],
    );
  });
}
