/** Tests `closeOnSignals` on real processes. */
import assert from 'node:assert/strict';
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Client } from '@lockstep/client';
import { inspectMutex } from '@lockstep/locks';
import { until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { codeOf } from '../manual/blocks.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const command = '"$NODE" --input-type=module -e "$PROGRAM"';
const preamble = `
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, closeOnSignals } from '@lockstep/client';
import { PeriodicJob } from '@lockstep/election';
import { Mutex } from '@lockstep/locks';
const { log } = console;
const connect = () => new Client({ endpoints: process.env.ENDPOINTS });
const client = connect();
const mutex = new Mutex(client, process.env.LOCK, { ttl: 120 });
const work = async ({ signal, assertHeld }) => {
  log('began');
  await once(signal, 'abort');
  await sleep(200);
  assertHeld();
  log('ended');
};
// Keeps the process open, as the pool of a database does.
setTimeout(() => process.exit(9), 120_000);
`;

interface Outcome {
  readonly end: number | string;
  readonly lines: readonly string[];
  readonly errors: string;
  readonly isFree: boolean;
}

interface Stopping {
  readonly signal?: NodeJS.Signals;
  readonly script?: string;
  readonly env?: NodeJS.ProcessEnv;
}

function textOf(stream: ChildProcessWithoutNullStreams['stdout']): () => string {
  let text = '';
  stream.on('data', (chunk) => {
    text += chunk;
  });
  return () => text;
}

test('closeOnSignals', async (t) => {
  const { endpoints } = await startCluster(t, 1);
  await using client = new Client({ endpoints });

  /** Runs a program, and sends the signal when its work has begun. */
  async function stopped(t: TestContext, program: string, how: Stopping = {}): Promise<Outcome> {
    const { signal = 'SIGTERM', script = `exec ${command}` } = how;
    const own = { NODE: process.execPath, PROGRAM: preamble + program, LOCK: t.name };
    const env = { ...own, ...how.env, ENDPOINTS: endpoints.join() };
    const child = spawn('/bin/sh', ['-c', script], { cwd: root, env });
    t.after(() => child.kill('SIGKILL'));
    const [output, errors] = [textOf(child.stdout), textOf(child.stderr)];
    await until('the work', () => /began/.exec(output()) ?? undefined, { describe: errors });
    child.kill(signal);
    const [code, endedBy] = await once(child, 'close');
    const isFree = (await inspectMutex(client, t.name)).holder === undefined;
    return { end: code ?? endedBy, lines: output().trim().split('\n'), errors: errors(), isFree };
  }
  const clean: Outcome = { end: 'SIGTERM', lines: ['began', 'ended'], errors: '', isFree: true };

  for (const signal of ['SIGTERM', 'SIGINT', 'SIGUSR2'] as const) {
    await t.test(`takes each step once if ${signal} comes twice, and ends by it`, async (t) => {
      const program = `
        const before = () => { log('before'); process.kill(process.pid, '${signal}'); };
        closeOnSignals(client, { before, after: () => sleep(10).then(() => log('after')) });
        process.on('exit', () => log('exit'));
        await mutex.run(work);`;
      const lines = ['began', 'before', 'ended', 'after', 'exit'];
      assert.deepEqual(await stopped(t, program, { signal }), { ...clean, end: signal, lines });
    });
  }

  await t.test('drains beside a library that ends a process without other listeners', async (t) => {
    const program = `
      closeOnSignals(client);
      process.on('SIGTERM', () => process.listenerCount('SIGTERM') === 1 && process.exit(7));
      await mutex.run(work);`;
    assert.deepEqual(await stopped(t, program), clean);
  });

  await t.test('waits for all clients and for acquire, and hides errors of closing', async (t) => {
    const program = `
      const other = connect();
      closeOnSignals(other);
      closeOnSignals(client);
      const lock = await mutex.acquire();
      new Mutex(other, process.env.LOCK).acquire();
      work(lock).then(() => lock.release());
      await sleep(120_000, undefined, { signal: other.closing });`;
    assert.deepEqual(await stopped(t, program), clean);
  });

  await t.test('lets work finish after other errors, prints them, and exits with 1', async (t) => {
    const program = `
      closeOnSignals(client, { before() { throw new Error('no server'); } });
      mutex.run(work);
      await once(client.closing, 'abort');
      throw new Error('no database');`;
    const { errors, ...outcome } = await stopped(t, program);
    assert.deepEqual(outcome, { end: 1, lines: clean.lines, isFree: true });
    assert.match(errors, /"before" hook failed: Error: no server/);
    assert.match(errors, /Error: no database/);
  });

  await t.test('ends a process that hangs, and leaves its lock to the TTL', async (t) => {
    const program = `
      const hang = () => new Promise(() => {});
      closeOnSignals(client, { drainMs: 200, before: hang, after: hang });
      await mutex.acquire();
      log('began');`;
    const { errors, ...outcome } = await stopped(t, program);
    assert.deepEqual(outcome, { end: 1, lines: ['began'], isFree: false });
    assert.match(
      errors,
      /"before" hook did not finish within 100 ms.*will be interrupted.*"after" hook did not finish/s,
    );
    assert.match(
      errors,
      /the task holding "ends a process that hangs.*" did not finish within drainMs/,
    );
    assert.doesNotMatch(errors, /other code is exiting/);
  });

  await t.test('gives work all of drainMs if before closes the client itself', async (t) => {
    const program = `
      closeOnSignals(client, { drainMs: 8_000, before: () => client.close({ drainMs: 1 }) });
      await mutex.run(async (lock) => { await work(lock); await sleep(4_000); lock.assertHeld(); });`;
    assert.deepEqual(await stopped(t, program), clean);
  });

  await t.test('starts no run of a job during before', async (t) => {
    const program = `
      const signaled = once(process, 'SIGTERM');
      let isStopping = false;
      closeOnSignals(client, { before: () => sleep(1_000).then(() => log('before')) });
      const task = async ({ number }) => {
        if (isStopping) log('too late');
        if (number > 1) return;
        log('began');
        await signaled;
        isStopping = true;
      };
      await new PeriodicJob(client, process.env.LOCK, { everyMs: 50, task }).run();
      log('over');`;
    const lines = ['began', 'before', 'over'];
    assert.deepEqual(await stopped(t, program), { ...clean, lines });
  });

  await t.test('names the work that another exit cuts off, in one line', async (t) => {
    const program = `
      closeOnSignals(client);
      process.on('SIGTERM', () => setTimeout(() => process.exit(0), 50));
      const hang = () => new Promise(() => {});
      await new Mutex(client, 'held').acquire();
      await new Promise((begun) => new Mutex(client, 'import').run(() => hang(begun())));
      new PeriodicJob(client, 'idle', { cron: '0 0 29 2 *', task: hang }).run();
      await new PeriodicJob(client, 'mail', { everyMs: 50, task: () => hang(log('began')) }).run();`;
    const { end, errors } = await stopped(t, program);
    const work = 'the task holding "import", run 1 of "mail", the task holding "held"';
    const line = `closeOnSignals(): other code is exiting the process, which interrupts ${work}\n`;
    assert.deepEqual([end, errors], [0, line]);
  });

  for (const flag of ['--report-on-signal', '--heapsnapshot-signal=SIGUSR2']) {
    await t.test(`keeps running on SIGUSR2 with ${flag}`, async (t) => {
      const folder = mkdtempSync(join(tmpdir(), 'lockstep-dumps-'));
      t.after(() => rmSync(folder, { recursive: true }));
      const program = `
        process.chdir(${JSON.stringify(folder)});
        closeOnSignals(client);
        process.on('SIGUSR2', () => setImmediate(() => process.kill(process.pid, 'SIGTERM')));
        await mutex.run(work);`;
      const how = { signal: 'SIGUSR2', env: { NODE_OPTIONS: flag } } as const;
      const { end, lines } = await stopped(t, program, how);
      assert.deepEqual([end, lines, readdirSync(folder).length], ['SIGTERM', clean.lines, 1]);
    });
  }

  await t.test('closes the database of Fastify after the work, as the manual shows', async (t) => {
    const [example] = codeOf('docs/guide/graceful-shutdown.md: Shut down an HTTP server', 'ts');
    const program = `
      ${/^function closeServer.*?^}/ms.exec(example)?.[0].replace(': Server', '')}
      const { default: fastify } = await import('fastify');
      const app = fastify();
      app.addHook('onClose', async () => log('database closed'));
      app.get('/', async () => {
        const signaled = once(process, 'SIGTERM');
        log('began');
        await signaled;
        return new Mutex(client, 'request').run(({ signal }) => (signal.aborted ? 'cut' : 'answered'));
      });
      const url = await app.listen({ host: '127.0.0.1', port: 0 });
      ${codeOf('docs/guide/graceful-shutdown.md: Fastify', 'js')[0]}
      await mutex.run(async ({ signal }) => {
        const { Agent, get } = await import('node:http');
        const agent = new Agent({ keepAlive: true });
        const [response] = await once(get(url, { agent }), 'response');
        log(String(await once(response, 'data')));
        if (!signal.aborted) await once(signal, 'abort');
        await sleep(200);
        log('ended');
      });`;
    const lines = ['began', 'answered', 'ended', 'database closed'];
    assert.deepEqual(await stopped(t, program), { ...clean, lines });
  });

  const plain = 'closeOnSignals(client); await mutex.run(work);';
  const skip = process.platform !== 'linux';
  await t.test(
    'stops when only the shell of an npm script gets the signal',
    { skip },
    async (t) => {
      const script = `${command} && true`;
      const env = { npm_lifecycle_script: script };
      assert.deepEqual(await stopped(t, plain, { script, env }), clean);
    },
  );

  await t.test('warns only if pm2 would kill the process before drainMs', async (t) => {
    const { errors } = await stopped(t, plain, { env: { pm_id: '0' } });
    assert.match(errors, /pm2 kills this process 1600 ms after .* --kill-timeout 30000/);
    const env = { pm_id: '0', kill_timeout: '30000' };
    assert.deepEqual(await stopped(t, plain, { env }), clean);
  });
});
