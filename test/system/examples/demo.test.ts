import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Client, KeyHistory } from '@lockstep/client';
import { inspectJob } from '@lockstep/election';
import { inspectMutex } from '@lockstep/locks';
import { temporaryDirectory, until } from '../../support/processes/processes.ts';

const program = fileURLToPath(
  new URL('../../../examples/fleet-demo/dist/tour.js', import.meta.url),
);

test('the demo has all uses alive, lets the visitor act, and leaves nothing behind', async (t) => {
  const directory = temporaryDirectory();
  const demo = spawn(process.execPath, [program], { env: { ...process.env, TMPDIR: directory } });
  t.after(() => demo.kill('SIGKILL'));
  const exit = once(demo, 'exit');
  let output = '';
  for (const stream of [demo.stdout, demo.stderr]) stream.on('data', (text) => (output += text));
  const witness = { describe: () => output };
  const said = (pattern) => until(`the demo says ${pattern}`, () => pattern.test(output), witness);

  await said(/Ctrl-C to stop the demo/);
  const address = /Open the console: (\S+)/.exec(output)[1];
  assert.match(await (await fetch(address)).text(), /Lockstep/);
  const client = new Client({
    endpoints: /LOCKSTEP_ENDPOINTS=(\S+)/.exec(output)[1],
  });
  t.after(() => client.close({ drainMs: 0 }));
  await until(
    'two replicas wait',
    async () => (await inspectMutex(client, 'invoices')).waiting.length === 2,
    witness,
  );
  await until(
    'the job has run',
    async () => (await inspectJob(client, 'sales-report')).history.length > 0,
    witness,
  );
  assert.equal((await new KeyHistory(client).changes('shop/banner')).events.length, 2);
  await assert.rejects(client.put('shop/checkout/pool', '8o'), /pool must be integer/);
  await assert.rejects(client.put('shop/checkout/pol', '8'), /did you mean pool/);
  await client.put('shop/checkout/pool', '80');
  await said(/The shop now uses .*"pool":80/);
  await said(/Nine hosts are serving/);

  demo.stdin.write('k\n');
  await said(/Killed the leader, .* with SIGKILL/);
  await client.put('shop/banner', 'Closed');
  await said(/The shop now uses .*"banner":"Closed"/);

  // As under npm, Ctrl-C arrives twice.
  demo.kill('SIGINT');
  demo.kill('SIGINT');
  assert.deepEqual([await exit, readdirSync(directory)], [[0, null], []], output);
  await assert.rejects(fetch(address));
});
