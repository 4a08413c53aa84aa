/** Tests the thread of jobs on real processes. They use the built packages, as the thread must. */
import assert from 'node:assert/strict';
import { execFile, type PromiseWithChild } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Client } from '@lockstep/client';
import { inspectJob } from '@lockstep/election';
import { build } from 'esbuild';
import { until } from '../../support/processes.ts';
import { startCluster } from '../../support/real-cluster.ts';
import { TcpProxy } from '../../support/tcp-proxy.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const run = promisify(execFile);
const preamble = `
import { Client } from '@lockstep/client';
import { PeriodicJob } from '@lockstep/election';
const connect = () => new Client({ endpoints: process.env.ENDPOINTS });
const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
/** Runs a job until its first call has ended. */
async function runOnce(name, options, task) {
  const client = connect();
  const job = new PeriodicJob(client, name, {
    everyMs: 3_600_000,
    ttl: 4,
    ...options,
    task: async (context) => {
      await task(context);
      job.stop();
    },
  });
  await job.run();
  await client.close();
}
`;

test('the thread of jobs', async (t) => {
  const { endpoints } = await startCluster(t, 1);
  await using client = new Client({ endpoints });
  const options = { cwd: root, env: { ENDPOINTS: endpoints.join() }, timeout: 120_000 };
  const node = (program: string): PromiseWithChild<{ stdout: string; stderr: string }> =>
    run(process.execPath, ['--input-type=module', '-e', preamble + program], options);

  await t.test('keeps the jobs of two clients through synchronous work, and is one', async () => {
    const { stdout, stderr } = await node(`
      let threads = 0;
      process.on('worker', () => threads++);
      const { setTimeout: sleep } = await import('node:timers/promises');
      let waiting = 2;
      const task = async ({ assertHeld }) => {
        if (--waiting === 0) block(9_000);
        while (waiting > 0) await sleep(10);
        assertHeld();
      };
      await Promise.all([runOnce('a', {}, task), runOnce('b', {}, task)]);
      console.log(threads);`);
    assert.deepEqual([stdout, stderr], ['1\n', '']);
    for (const name of ['a', 'b'])
      assert.equal((await inspectJob(client, name)).lastRun?.state, 'succeeded');
  });

  await t.test('frees the job of a task that blocks beyond maxMs, and tells the task', async () => {
    const running = node(`
      await runOnce('late', { maxMs: 1_000 }, ({ remainingMs }) => {
        while (remainingMs() > 0) block(100);
        console.log('told');
        block(120_000);
      });`);
    const told = once(running.child.stdout ?? assert.fail(), 'data');
    const ended = running.catch(({ stdout }) => stdout);
    await until('the end of the term', async () => {
      const { lastRun, leader } = await inspectJob(client, 'late');
      return lastRun !== undefined && leader === undefined;
    });
    await told;
    running.child.kill('SIGKILL');
    assert.equal(await ended, 'told\n');
  });

  await t.test(
    'claims the job of a blocking task whose lease has expired in an outage',
    async (t) => {
      const proxy = await TcpProxy.start(endpoints[0]);
      t.after(() => proxy.close());
      const running = node(`
      const client = new Client({ endpoints: '${proxy.address}', learnEndpoints: false });
      const task = () => {
        console.log('began');
        block(120_000);
      };
      new PeriodicJob(client, 'cut', { everyMs: 1_000, ttl: 4, task }).run();`);
      running.catch(() => {});
      t.after(() => running.child.kill('SIGKILL'));
      await once(running.child.stdout ?? assert.fail(), 'data');
      proxy.silence();
      await until('the lease expires', async () => !(await inspectJob(client, 'cut')).leader);
      proxy.restore();
      const isClaimed = async () =>
        (await client.range({ prefix: 'cut.' })).kvs.some(({ key }) => key.includes('/claims/'));
      await until('the thread writes the claim', isClaimed);
      running.child.kill('SIGKILL');
      await until('the claim ends with its process', async () => !(await isClaimed()));
    },
  );

  await t.test('is missing in a bundle, which gets one warning and still runs jobs', async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'lockstep-bundle-'));
    t.after(() => rmSync(folder, { recursive: true }));
    const outfile = join(folder, 'service.cjs');
    const contents = `${preamble}
      runOnce('c', {}, () => console.log('c')).then(() => runOnce('d', {}, () => console.log('d')));`;
    const stdin = { contents, resolveDir: root };
    await build({ stdin, bundle: true, platform: 'node', outfile, logLevel: 'silent' });
    const { stdout, stderr } = await run(process.execPath, [outfile], options);
    assert.equal(stdout, 'c\nd\n');
    assert.equal(
      stderr.match(/Warning: cannot renew leases in a worker thread/g)?.length,
      1,
      stderr,
    );
  });
});
