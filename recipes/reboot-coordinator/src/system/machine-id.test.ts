import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { rmSync, symlinkSync } from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { FakeRoot } from '../../test/support/fake-root.ts';
import {
  applicationMachineId,
  HostError,
  readBootId,
  readHardwareIds,
  readMachineId,
  readUptimeMs,
} from './machine-id.ts';

const machineId = '1c09ca98649c4c7abc779cd04c96812e';

test('applicationMachineId returns the id that FleetLock clients send', () => {
  assert.equal(applicationMachineId(machineId), '978a225b3d7b40e9acd7ce9b62f68444');
});

test('applicationMachineId returns a valid version 4 UUID', () => {
  for (let n = 0; n < 64; n++) {
    const id = applicationMachineId(n.toString(16).padStart(32, '0'));
    assert.match(id, /^[0-9a-f]{12}4[0-9a-f]{3}[89ab][0-9a-f]{15}$/);
  }
});

test('applicationMachineId ignores the case of the machine id', () => {
  assert.equal(applicationMachineId(machineId.toUpperCase()), applicationMachineId(machineId));
});

test('applicationMachineId throws when the machine id is invalid', () => {
  for (const text of ['', 'x', `${machineId}0`, machineId.replace('1', 'g')]) {
    assert.throws(() => applicationMachineId(text), HostError, text);
  }
});

test('readMachineId reads the file below the root', async (t) => {
  const root = new FakeRoot(t);
  root.write('etc/machine-id', `${machineId}\n`);
  assert.equal(await readMachineId(root.path), machineId);
});

test('readMachineId throws with a way to repair the file when it is missing or invalid', async (t) => {
  const root = new FakeRoot(t);
  const refusal = async (pattern: RegExp) => {
    await assert.rejects(readMachineId(root.path), (error: Error) => {
      assert.ok(error instanceof HostError);
      assert.match(error.message, pattern);
      assert.match(error.message, /etc\/machine-id.*systemd-machine-id-setup.*--id/);
      return true;
    });
  };
  await refusal(/does not exist/);
  for (const [text, pattern] of [
    ['', /is empty/],
    ['\n', /is empty/],
    ['uninitialized\n', /first boot has not finished/],
    ['1234\n', /32 hexadecimal digits/],
    [`${'0'.repeat(32)}\n`, /only zeros/],
  ] as const) {
    root.write('etc/machine-id', text);
    await refusal(pattern);
  }
});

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

test('readHardwareIds returns hashes of the first known id, and ignores placeholders', async (t) => {
  const root = new FakeRoot(t);
  assert.deepEqual(await readHardwareIds(root.path), []);
  for (const none of ['00000000-0000-0000-0000-000000000000\n', '{FFFFFFFF-FFFF}']) {
    root.write('sys/class/dmi/id/product_uuid', none);
    assert.deepEqual(await readHardwareIds(root.path), []);
  }
  root.write('sys/firmware/devicetree/base/serial-number', '10000000a1b2\0');
  const board = await readHardwareIds(root.path);
  assert.match(board.join(), /^[0-9a-f]{64}$/);
  root.write('sys/class/dmi/id/product_uuid', '4C4C4544-0037\n');
  const machine = await readHardwareIds(root.path);
  assert.notDeepEqual(machine, board);
  root.write('copy', '4c4c4544-0037');
  assert.deepEqual(await readHardwareIds('/', `${root.path}/copy`), machine);
});

test('readHardwareIds returns the hash of a UUID that other tools print in another form', async (t) => {
  const root = new FakeRoot(t);
  const idsOf = async (text: string) => {
    root.write('uuid', text);
    return readHardwareIds('/', `${root.path}/uuid`);
  };
  const uuid = 'd0df4c54-4ecb-4a4b-9954-5bdf3ed5c3b8';
  const [first = ''] = await idsOf(uuid);
  // As agents of 0.1.0 register it.
  assert.equal(first, createHash('sha256').update(`lockstep reboot ${uuid}`).digest('hex'));
  for (const same of [
    'D0DF4C54-4ECB-4A4B-9954-5BDF3ED5C3B8\n',
    '{d0df4c54-4ecb-4a4b-9954-5bdf3ed5c3b8}',
    'd0df4c54 4ecb4a4b 99545bdf 3ed5c3b8',
    '544cdfd0-cb4e-4b4a-9954-5bdf3ed5c3b8',
  ]) {
    assert.ok((await idsOf(same)).includes(first), same);
  }
  for (const other of [
    'd0df4c54-4ecb-4a4b-9954-5bdf3ed5c3b9',
    '544cdfd0-4ecb-4a4b-9954-5bdf3ed5c3b8',
  ]) {
    assert.ok(!(await idsOf(other)).includes(first), other);
  }
});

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
