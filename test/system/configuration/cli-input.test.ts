import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { Client } from '@lockstep/client';
import { builtCommand } from '../../support/built-command.ts';
import { startMember } from '../../support/clients.ts';

test('put without a value and without an input erases no value', async (t) => {
  const { address } = await startMember(t);
  await using client = new Client({ endpoints: address });
  const put = async (key: string) => {
    const words = [builtCommand, 'put', key, '--endpoints', address];
    const [code] = await once(spawn(process.execPath, words, { stdio: 'ignore' }), 'exit');
    return [code, (await client.get(key))?.value];
  };
  await client.put('color', 'blue');
  assert.deepEqual(await put('color'), [1, 'blue']);
  assert.deepEqual(await put('marker'), [0, '']);
});
