/** The manual's recipes for Next.js and NestJS, with the real frameworks and the packed package. */
import assert from 'node:assert/strict';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, type TestContext, test } from 'node:test';
import { Client } from '@lockstep/client';
import { Mutex } from '@lockstep/locks';
import { freePorts } from '../../support/network/ports.ts';
import { npm, npmPackages, run, write } from '../../support/processes/installed-package.ts';
import {
  diskDirectory,
  http,
  Program,
  temporaryDirectory,
  until,
} from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { codeOf, commandsOf } from '../manual/blocks.ts';

const guide = 'docs/guide/graceful-shutdown.md';
const [httpExample] = codeOf(`${guide}: Shut down an HTTP server`, 'ts');
const [typedCloseServer] = /^function closeServer[\s\S]*?^}$/m.exec(httpExample) ?? assert.fail();
const closeServer = typedCloseServer.replace(': Server', '');

/** Each file in the directory SIGNALS is a message from the test. */
const work = `
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { PeriodicJob } from 'lockstep';

const has = (name) => existsSync(/* turbopackIgnore: true */ process.env.SIGNALS + '/' + name);

export async function respond() {
  console.log('request open');
  while (!has('respond')) await sleep(10);
  return 'done';
}

export function block() {
  console.log('blocking');
  while (!has('unblock')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
  return 'done';
}

export function startJob(client) {
  const task = async ({ signal, attempt }) => {
    console.log('attempt ' + attempt + ' started');
    if (has('block')) block();
    while (!signal.aborted) await sleep(10);
    await client.put('checkpoint', 'saved');
    console.log('task stopped');
    throw signal.reason;
  };
  new PeriodicJob(client, 'report', { everyMs: 3_600_000, retries: 1, retryDelayMs: 0, ttl: 3, task }).run();
}
`;

/** The recipe's blocks, by the file name in their first line. */
const nextRecipe = Object.fromEntries(
  codeOf(`${guide}: Next.js`, 'js').map((code) => [/^\/\/ (\S+)/.exec(code)?.[1], code]),
);
const nextFiles = {
  ...nextRecipe,
  'jobs.js': `${nextRecipe['jobs.js']}
${closeServer}
import { startJob } from './work.mjs';
startJob(client);`,
  'work.mjs': work,
  'app/route.js': `
import { respond } from '../work.mjs';
export const dynamic = 'force-dynamic';
export const GET = async () => new Response(await respond());`,
  // This route has its own copy of the library, but uses the client from the other one.
  'app/lock/route.js': `
import { Mutex } from 'lockstep';
import { block } from '../../work.mjs';
export const dynamic = 'force-dynamic';
export const GET = async () =>
  new Response(await new Mutex(globalThis.lockstep, 'db', { ttl: 3 }).run(block));`,
};

const nestMain = `
import { Controller, Get, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Client, closeOnSignals } from 'lockstep';
import { respond, startJob } from './work.mjs';

class Api {
  get() { return respond(); }
  onModuleDestroy() { console.log('database closed'); }
}
Get()(Api.prototype, 'get', Object.getOwnPropertyDescriptor(Api.prototype, 'get'));
Controller()(Api);
class App {}
Module({ controllers: [Api] })(App);

const app = await NestFactory.create(App);
const client = Client.fromEnv();
${closeServer}
${codeOf(`${guide}: NestJS`, 'js')[0]}
await app.listen(process.env.PORT, '127.0.0.1');
startJob(client);
`;

const noTelemetry = { NEXT_TELEMETRY_DISABLED: '1' };
let project = '';

interface Launch {
  readonly args: readonly string[];
  readonly variables?: Readonly<Record<string, string>>;
}

/** Starts a member and two replicas, of which the first runs the job. */
async function deploy(t: TestContext, { args, variables }: Launch, ...given: string[]) {
  const { endpoints } = await startCluster(t, 1);
  const client = new Client({ endpoints });
  t.after(() => client.close());
  const startReplica = async (...messages: string[]) => {
    const [port] = await freePorts(1);
    const signals = temporaryDirectory();
    const tell = (message: string) => writeFileSync(join(signals, message), '');
    messages.forEach(tell);
    const program = new Program(args, {
      executable: process.execPath,
      directory: project,
      variables: {
        ...noTelemetry,
        ...variables,
        LOCKSTEP_ENDPOINTS: endpoints.join(),
        PORT: String(port),
        SIGNALS: signals,
      },
    });
    t.after(() => program.kill('SIGKILL'));
    return { program, tell, address: `127.0.0.1:${port}` };
  };
  const first = await startReplica(...given);
  await first.program.said(/attempt 1 started/);
  const second = await startReplica();
  await until('the second replica serves', () => http(second.address, '/missing'));
  return { client, first, second };
}

/** Sends SIGTERM to a replica with five open requests and a running task. Returns its output. */
async function assertGracefulShutdown(t: TestContext, launch: Launch): Promise<string> {
  const { client, first, second } = await deploy(t, launch);
  const responses = Promise.allSettled(Array.from({ length: 5 }, () => http(first.address, '/')));
  await first.program.said(/(request open[\s\S]*){5}/);
  first.program.kill('SIGTERM');
  await until('the replica stops listening', () =>
    http(first.address, '/missing').then(
      () => false,
      ({ code }) => code === 'ECONNREFUSED',
    ),
  );
  first.tell('respond');
  const answered = { status: 'fulfilled', value: { status: 200, body: 'done' } };
  assert.deepEqual(await responses, Array(5).fill(answered));
  assert.deepEqual(await first.program.ended(), { code: null, signal: 'SIGTERM' });
  assert.equal((await client.get('checkpoint'))?.value, 'saved');
  await second.program.said(/attempt 2 started/);
  assert.equal(first.program.stderr, '');
  return first.program.stdout;
}

/** Waits for a lease that is younger and longer than the service's, unless those are renewed. */
async function outlastLeases(client: Client): Promise<void> {
  const { id } = await client.leases.grant({ ttl: 8 });
  await until('the lease expires', async () => !(await client.leases.list()).includes(id));
}

async function assertBlockedTaskKeepsJob(t: TestContext, launch: Launch): Promise<void> {
  const { client, first, second } = await deploy(t, launch, 'block');
  await first.program.said(/blocking/);
  await outlastLeases(client);
  assert.doesNotMatch(second.program.stdout, /attempt/);
  first.tell('unblock');
  first.tell('respond');
  assert.equal((await http(first.address, '/')).body, 'done');
  assert.doesNotMatch(first.program.stdout, /task stopped/);
  assert.equal(first.program.stderr, '');
}

const next = 'node_modules/next/dist/bin/next';

async function buildNext(settings: object): Promise<void> {
  write(project, { 'next.config.mjs': `export default ${JSON.stringify(settings)};` });
  await run(process.execPath, [next, 'build'], {
    cwd: project,
    env: { ...process.env, ...noTelemetry },
  });
}

function testNext(args: readonly string[]): void {
  const [command] = commandsOf(`${guide}: Next.js`);
  const [, name = '', value = ''] = /^(\w+)=(\w+) next start$/.exec(command) ?? assert.fail();
  const launch = { args, variables: { [name]: value, HOSTNAME: '127.0.0.1' } };

  test('SIGTERM lets open requests finish, and hands the job over', async (t) => {
    await assertGracefulShutdown(t, launch);
  });

  test('a task that blocks the event loop keeps its job', (t) =>
    assertBlockedTaskKeepsJob(t, launch));

  test('a route that blocks the event loop keeps its lock', async (t) => {
    const { client, second } = await deploy(t, launch);
    const response = http(second.address, '/lock', { timeoutMs: 60_000 });
    await second.program.said(/blocking/);
    await outlastLeases(client);
    assert.equal(await new Mutex(client, 'db').tryAcquire(), undefined);
    second.tell('unblock');
    assert.deepEqual(await response, { status: 200, body: 'done' });
  });
}

describe('the recipes for frameworks', { timeout: 600_000 }, () => {
  before(async () => {
    project = diskDirectory();
    cpSync(join(import.meta.dirname, 'frameworks'), project, { recursive: true });
    const [tarball = ''] = await npmPackages('https://git.example/team/lockstep');
    await npm(['install', '--ignore-scripts', '--no-audit', '--no-fund', tarball], project);
    write(project, { ...nextFiles, 'nest.mjs': nestMain });
  });

  describe('Next.js', () => {
    before(() => buildNext({}));
    testNext([next, 'start', '--hostname', '127.0.0.1']);
  });

  describe('Next.js, standalone', () => {
    // Outside the project, so that the server can load only the files that the build has traced.
    const deployed = diskDirectory();
    before(async () => {
      await buildNext({ output: 'standalone' });
      cpSync(join(project, '.next/standalone'), deployed, {
        recursive: true,
        verbatimSymlinks: true,
      });
    });
    testNext([join(deployed, 'server.js')]);
  });

  describe('NestJS', () => {
    const launch = { args: ['nest.mjs'] };

    test('SIGTERM lets open requests finish, hands the job over, and closes the database last', async (t) => {
      assert.match(await assertGracefulShutdown(t, launch), /task stopped\ndatabase closed\n/);
    });

    test('a task that blocks the event loop keeps its job', (t) =>
      assertBlockedTaskKeepsJob(t, launch));
  });
});
