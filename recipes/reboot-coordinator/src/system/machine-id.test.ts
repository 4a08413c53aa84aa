import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeRoot } from '../../test/support/fake-root.ts';
import { HostError } from './host-error.ts';
import { applicationMachineId, readMachineId } from './machine-id.ts';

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
