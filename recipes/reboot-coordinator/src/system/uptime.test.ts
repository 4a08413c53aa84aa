import assert from 'node:assert/strict';
import { rmSync, symlinkSync } from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { FakeRoot } from '../../test/support/fake-root.ts';
import { readUptimeMs } from './uptime.ts';

test('readUptimeMs returns the first number of /proc/uptime', async (t) => {
  const root = new FakeRoot(t);
  assert.equal(await readUptimeMs(root.path), undefined);
  root.write('proc/uptime', '350735.47 234388.90\n');
  assert.equal(await readUptimeMs(root.path), 350_735_470);
});

test('readUptimeMs returns the age of process 1 in a container with a boot id of its own', async (t) => {
  const root = new FakeRoot(t);
  root.write('proc/uptime', '5000.00 234388.90\n');
  root.write('proc/1/stat', `1 (a (b) c) S ${'0 '.repeat(18)}490000 66469888 4322\n`);
  root.write('proc/sys/kernel/random/boot_id', 'the id of the kernel\n');
  assert.equal(await readUptimeMs(root.path), 5_000_000);
  // A file of another file system is there, as if it were mounted.
  const mount = (name: string) => {
    rmSync(join(root.path, 'proc', name));
    symlinkSync(join('/proc', name), join(root.path, 'proc', name));
  };
  mount('sys/kernel/random/boot_id');
  assert.equal(await readUptimeMs(root.path), 100_000);
  // As with lxcfs.
  mount('uptime');
  const uptimeMs = await readUptimeMs(root.path);
  assert.ok(uptimeMs !== undefined && Math.abs(uptimeMs - uptime() * 1000) < 60_000, `${uptimeMs}`);
});
