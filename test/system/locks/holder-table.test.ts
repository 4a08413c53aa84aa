/**
 * Every way to hold against every fault, with real processes. Each test prints its column: for how
 * long two holders worked at once, and when the next one started. To measure another release, set
 * LOCKSTEP_MEASURED_CHECKOUT to its built checkout.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Client } from '@lockstep/client';
import { Election, PeriodicJob } from '@lockstep/election';
import { Mutex } from '@lockstep/locks';
import { freePorts } from '../../support/network/ports.ts';
import { Program, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { Server } from '../../support/processes/server.ts';

const root =
  process.env.LOCKSTEP_MEASURED_CHECKOUT ?? fileURLToPath(new URL('../../..', import.meta.url));
const command = join(root, 'bin/lockstep');
const [ttl, ttlMs, maxMs] = [4, 4_000, 2_000];
const nothing = (): void => {};

/** Each is a statement that calls `work` as the holder of `name`. */
const ways: Readonly<Record<string, string>> = {
  run: 'await new Mutex(client, name, lease).run(work, limit)',
  acquire: 'await during(await new Mutex(client, name, lease).acquire(limit))',
  acquireAll: `await during(await acquireAll([name, 'other'].map((one) => new Mutex(client, one, lease)), limit))`,
  campaign: 'await during(await new Election(client, name, lease).campaign())',
  job: `const job = new PeriodicJob(client, name, { everyMs: 1_000, task: (run) => work(run).then(() => void job.stop()), ...lease, ...limit });
    await job.run({ onError() {} })`,
  CLI: `process.on('SIGTERM', () => (say('lost'), say('end'), process.exit())); await work({})`,
};

interface Stage {
  readonly member: Server;
  readonly client: Client;
  readonly holders: Readonly<Record<string, Program>>;
  /** Starts the next holders. Each promise resolves with the time at which one begins. */
  contend(): Readonly<Record<string, Promise<number>>>;
  /** Lets the holders finish. */
  finish(): void;
}

interface Fault {
  /** The holder's work, which ignores its signal and may last until `isOver()`. */
  readonly work: string;
  readonly limit?: { readonly maxMs: number };
  play(stage: Stage): Promise<void>;
  /** The least time from the start of a holder that never ends to that of the next. */
  readonly handoverMs?: Readonly<Record<string, number>>;
}

const blocking = 'while (!isOver()) block(20);';
const waiting = 'while (!isOver()) await sleep(20);';

/** Gives the next holders more than enough time to start wrongly. */
async function outlastLease({ contend, finish }: Stage): Promise<void> {
  contend();
  await sleep(2 * ttlMs);
  finish();
}

const faults: Readonly<Record<string, Fault>> = {
  'a hang': {
    work: 'block(Infinity);',
    limit: { maxMs },
    async play({ contend, holders }) {
      const { CLI: _, ...others } = contend();
      await Promise.all(Object.values(others));
      // `lockstep lock` has no time limit, so an operator has to end its command.
      process.kill(Number(/^pid (\d+)/.exec(holders.CLI.stdout)?.[1]), 'SIGKILL');
    },
    handoverMs: {
      ...Object.fromEntries(Object.keys(ways).map((way) => [way, maxMs + ttlMs])),
      campaign: 6 * ttlMs,
      CLI: 6 * ttlMs,
    },
  },
  'a blocked event loop': { work: blocking, play: outlastLease },
  'a full thread pool': {
    work: `for (let at = 0; at < 4; at++) open(folder + '/pipe', () => {});
      ${blocking}
      openSync(folder + '/pipe', 'r+');`,
    play: outlastLease,
  },
  'a cleared prefix': {
    work: waiting,
    async play(stage) {
      for (const way of Object.keys(ways)) await stage.client.delete({ prefix: `${way}/` });
      await outlastLease(stage);
    },
  },
  'a store restart': {
    work: waiting,
    async play(stage) {
      await stage.member.kill();
      for (const holder of Object.values(stage.holders)) await holder.said(/lost/);
      await stage.member.run();
      await stage.client.ready();
      await outlastLease(stage);
    },
  },
};

function startHolder(way: string, { work, limit }: Fault, endpoint: string, folder: string) {
  const source = `
    import { existsSync, open, openSync, writeSync } from 'node:fs';
    import { setTimeout as sleep } from 'node:timers/promises';
    import { acquireAll, Client, Election, Mutex, PeriodicJob } from 'lockstep';
    const { name, folder, lease, limit } = ${JSON.stringify({ name: way, folder, lease: { ttl }, limit })};
    const client = Client.fromEnv();
    const say = (what) => writeSync(1, what + ' ' + Date.now() + '\\n');
    const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
    const isOver = () => existsSync(folder + '/over');
    const during = (lock) => work(lock).finally(lock.release);
    async function work({ lost }) {
      lost?.addEventListener('abort', () => say('lost'));
      say('start');
      ${work}
      say('end');
    }
    writeSync(1, 'pid ' + process.pid + '\\n');
    try { ${ways[way]}; } catch (error) { console.error(error); }
    process.kill(process.pid, 'SIGKILL');`;
  const node = ['--input-type=module', '-e', source];
  const wrapper = [command, 'lock', way, '--ttl', `${ttl}`, '--', process.execPath];
  return new Program(way === 'CLI' ? [...wrapper, ...node] : node, {
    executable: process.execPath,
    directory: root,
    variables: { LOCKSTEP_ENDPOINTS: endpoint },
  });
}

function nextHolder(client: Client, way: string): Promise<number> {
  if (way === 'campaign') return new Election(client, way).campaign().then(Date.now);
  if (way !== 'job') return new Mutex(client, way).run(Date.now);
  const { promise, resolve } = Promise.withResolvers<number>();
  const job = new PeriodicJob(client, way, { everyMs: 1_000, task: () => resolve(Date.now()) });
  job.run({ onError: nothing }).catch(nothing);
  return promise;
}

async function setUp(t: TestContext, fault: Fault) {
  const folder = temporaryDirectory();
  execFileSync('mkfifo', [join(folder, 'pipe')]);
  const [port, peerPort] = await freePorts(2);
  const address = `127.0.0.1:${port}`;
  const listen = ['--listen', address, '--peer-listen', `127.0.0.1:${peerPort}`];
  const args = ['serve', '--data-dir', join(folder, 'data'), ...listen];
  const member = new Server({ name: 'the member', address, command, args });
  await member.run();
  const client = new Client({ endpoints: address });
  const holders: Record<string, Program> = {};
  t.after(async () => {
    for (const holder of Object.values(holders)) holder.kill('SIGKILL');
    await client.close({ drainMs: 0 });
    await member.kill();
  });
  // The CLI starts first, so that it has hung for longer than the leader when that is replaced.
  for (const way of Object.keys(ways).toReversed()) {
    holders[way] = startHolder(way, fault, `localhost:${port}`, folder);
    await holders[way].said(/start/);
  }
  const next: Record<string, Promise<number>> = {};
  const contend = (): typeof next => {
    for (const way of Object.keys(ways)) next[way] = nextHolder(client, way);
    return next;
  };
  const finish = (): void => writeFileSync(join(folder, 'over'), '');
  return { member, client, holders, contend, finish, next };
}

function timeOf(what: 'start' | 'end', holder: Program): Promise<number> {
  const line = new RegExp(`^${what} (\\d+)\n`, 'm');
  return until(what, () => line.exec(holder.stdout)?.[1]).then(Number);
}

describe('no way to hold overlaps with the next holder', () => {
  for (const [name, fault] of Object.entries(faults)) {
    test(`after ${name}`, async (t) => {
      const stage = await setUp(t, fault);
      await fault.play(stage);
      const early: string[] = [];
      for (const [way, holder] of Object.entries(stage.holders)) {
        const from = fault.handoverMs === undefined ? 'end' : 'start';
        const ms = (await stage.next[way]) - (await timeOf(from, holder));
        t.diagnostic(
          `${way}: ${ms < 0 ? `${-ms} ms of overlap` : `next ${ms} ms after its ${from}`}`,
        );
        // A limit counts from a renewal or the grant, which comes before the holder's start.
        const leastMs = fault.handoverMs === undefined ? 0 : fault.handoverMs[way] - ttlMs / 2;
        if (ms < leastMs) early.push(way);
      }
      assert.deepEqual(early, []);
    });
  }
});
