import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeRoot } from '../../test/support/fake-root.ts';
import { readBootId } from './boot-id.ts';

test('readBootId reads the boot id from the kernel or from the given file', {
  skip: process.platform !== 'linux' && 'needs Linux, for /proc',
}, async (t) => {
  const root = new FakeRoot(t);
  root.write('proc/sys/kernel/random/boot_id', 'b0a5c0de-0000-4000-8000-000000000001\n');
  root.write('other', 'boot-2\n');
  assert.equal(await readBootId(root.path), 'b0a5c0de-0000-4000-8000-000000000001');
  assert.equal(await readBootId(root.path, `${root.path}/other`), 'boot-2');
  assert.match(await readBootId(), /^[0-9a-f-]{36}$/);
});

test('readBootId throws when the boot id is missing or empty', async (t) => {
  const root = new FakeRoot(t);
  await assert.rejects(readBootId(root.path), /boot_id does not exist.*required to detect reboots/);
  root.write('proc/sys/kernel/random/boot_id', '\n');
  await assert.rejects(readBootId(root.path), /does not contain a valid boot ID/);
});
