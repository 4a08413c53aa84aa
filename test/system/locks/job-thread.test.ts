/** Tests the thread of jobs on real processes. They use the built packages, as the thread must. */
import assert from 'node:assert/strict';
import { execFile, type PromiseWithChild } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Client } from '@lockstep/client';
import { inspectJob } from '@lockstep/election';
import { TcpProxy } from '../../support/network/tcp-proxy.ts';
import { until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const run = promisify(execFile);
const preamble = `
import { Client } from '@lockstep/client';
import { PeriodicJob } from '@lockstep/election';
import { Mutex } from '@lockstep/locks';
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
  const node = (program: string, env = {}): PromiseWithChild<{ stdout: string; stderr: string }> =>
    run(process.execPath, ['--input-type=module', '-e', preamble + program], {
      ...options,
      env: { ...options.env, ...env },
    });

  await t.test(
    'keeps the jobs and locks of two clients through synchronous work, is one, and runs no preload',
    async (t) => {
      const folder = mkdtempSync(join(tmpdir(), 'lockstep-preload-'));
      t.after(() => rmSync(folder, { recursive: true }));
      const preload = join(folder, 'preload.cjs');
      writeFileSync(
        preload,
        "require('node:assert').ok(require('node:worker_threads').isMainThread);",
      );
      // Node rejects the second flag in the `env` option of a worker.
      const NODE_OPTIONS = `--require ${JSON.stringify(preload)} --use-openssl-ca`;
      const program = `
      let threads = 0;
      process.on('worker', () => threads++);
      const { setTimeout: sleep } = await import('node:timers/promises');
      let waiting = 2;
      const task = ({ assertHeld, session, key }) =>
        new Mutex(session.client, key + '.lock', { ttl: 4 }).run(async () => {
          if (--waiting === 0) block(9_000);
          while (waiting > 0) await sleep(10);
          assertHeld();
        });
      await Promise.all([runOnce('a', {}, task), runOnce('b', {}, task)]);
      console.log(threads, process.env.NODE_OPTIONS);`;
      const { stdout, stderr } = await node(program, { NODE_OPTIONS });
      assert.deepEqual([stdout, stderr], [`1 ${NODE_OPTIONS}\n`, '']);
      for (const name of ['a', 'b'])
        assert.equal((await inspectJob(client, name)).lastRun?.state, 'succeeded');
    },
  );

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

  await t.test('starts outside the async context that the task keeps', async () => {
    const { stdout } = await node(`
      const request = new (await import('node:async_hooks')).AsyncLocalStorage();
      process.on('worker', () => console.log('thread', request.getStore()));
      const task = () => console.log('task', request.getStore());
      await request.run('first', () => runOnce('context', {}, task));`);
    assert.equal(stdout, 'thread undefined\ntask first\n');
  });

  await t.test('is missing with the dial option, which gets a warning', async () => {
    const { stderr } = await node(`
      const { dialNode: dial } = await import('./client/dist/src/transport/transport-node.js');
      const client = new Client({ endpoints: process.env.ENDPOINTS, dial });
      const job = new PeriodicJob(client, 'dial', { everyMs: 3_600_000, task: () => job.stop() });
      await job.run();
      await client.close();`);
    assert.match(stderr, /cannot use the dial option.*; set keepAlive: 'loop'/);
  });
});
