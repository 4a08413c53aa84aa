import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { builtCommand } from '../../support/processes/built-command.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { Folders } from './folders.ts';

test('an import does its work and keeps its exit code when the reader of its output is gone', async (t) => {
  const [address] = (await startCluster(t, 1)).endpoints;
  const folders = new Folders(address);
  t.after(() => folders.client.close());
  const document = Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`k${at}`, at]));
  const file = folders.file('json', JSON.stringify(document));
  const exitCodeOf = async (flag) => {
    const words = ['import', file, 'p/', flag, '--endpoints', address];
    const child = spawn(process.execPath, [builtCommand, ...words], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    child.stdout.destroy();
    return (await once(child, 'exit'))[0];
  };
  assert.deepEqual([await exitCodeOf('--check'), await exitCodeOf('--yes')], [5, 0]);
  assert.deepEqual(await folders.document('p/'), document);
});
