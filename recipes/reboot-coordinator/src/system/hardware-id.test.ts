import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { FakeRoot } from '../../test/support/fake-root.ts';
import { readHardwareIds } from './hardware-id.ts';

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
