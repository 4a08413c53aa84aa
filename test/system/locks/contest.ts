/**
 * Lets twenty contenders in five processes compete for one mutex while members and contenders are
 * killed, paused and disconnected in an order given by a seed. Checks that no two contenders held
 * the mutex at the same time, and that their guarded writes are in the order of the tokens.
 *
 *   node --conditions=lockstep-source test/system/locks/contest.ts --minutes 10 [--gateways]
 */
import assert from 'node:assert/strict';
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { Client } from '@lockstep/client';
import { Random } from '../../../server/src/core/base/random.ts';
import { startGateways } from '../../support/gateways/gateways.ts';
import { iterate } from '../../support/members/clients.ts';
import { Network } from '../../support/network/network.ts';
import type { Deployment } from '../../support/processes/deployment.ts';
import { until } from '../../support/processes/processes.ts';
import { startBehindNetwork } from '../../support/processes/real-cluster.ts';
import { sourceFlags } from '../../support/processes/source-flags.ts';
import { cutOff, type Fault, inject, kill, pause } from '../faults/fault.ts';
import type { ContendersPlan, ContestReport, HeldPeriod } from './contest-process.ts';

export interface ContestOptions {
  readonly seconds: number;
  /** The contest lasts longer if the mutex had fewer holders by then, as on a busy machine. */
  readonly holdersMin?: number;
  readonly seed: number;
  readonly print: (line: string) => void;
}

export interface ContestResult {
  readonly acquisitions: number;
  readonly writes: number;
  readonly losses: number;
  /**
   * The longest time with two holders in milliseconds. Negative: the shortest time between two
   * holders.
   */
  readonly overlapMs: number;
}

const processes = 5;
const contendersEach = 4;
const ttl = 3;
const name = 'contest';

/** A process with several contenders. */
export class Contenders {
  readonly #child: ChildProcess;

  private constructor(child: ChildProcess) {
    this.#child = child;
  }

  static async start(plan: ContendersPlan): Promise<Contenders> {
    const child = fork(
      fileURLToPath(new URL('contest-process.ts', import.meta.url)),
      [JSON.stringify(plan)],
      { execArgv: [...sourceFlags] },
    );
    await once(child, 'message');
    return new Contenders(child);
  }

  pause(): void {
    this.#child.kill('SIGSTOP');
  }

  resume(): void {
    this.#child.kill('SIGCONT');
  }

  /** Ends the contest. @throws {Error} (rejects) if the process failed. */
  async finish(): Promise<ContestReport> {
    const child = this.#child;
    const exited =
      child.exitCode === null ? once(child, 'exit') : Promise.resolve([child.exitCode]);
    const reported = once(child, 'message');
    if (child.connected) child.send('finish');
    const failed = exited.then(([code]) => assert.equal(code, 0, 'the contenders failed'));
    const [report] = await Promise.race([reported, failed.then(() => reported)]);
    await failed;
    return report;
  }

  close(): void {
    this.#child.kill('SIGKILL');
  }
}

export async function contest(
  deployment: Deployment,
  { seconds, holdersMin = 0, seed, print }: ContestOptions,
): Promise<ContestResult> {
  const random = new Random(seed);
  const all: Contenders[] = [];
  // Each process reaches the servers through proxies of its own.
  const networks = Array.from({ length: processes }, () => new Network());
  const client = new Client({ endpoints: deployment.endpoints, callTimeoutMs: 60_000 });
  try {
    const log = iterate(client.watch({ key: `${name}.log`, overflow: 'block' }));
    const tokens: number[] = [];
    const reading = readAll(log, tokens);
    const ofContenders: Fault[] = [];
    for (const network of networks) {
      const endpoints = await Promise.all(
        deployment.endpoints.map((at) => network.add(at, at, 'clients')),
      );
      const contenders = await Contenders.start({
        name,
        ttl,
        endpoints,
        contenders: contendersEach,
        holdMsMax: 30,
      });
      all.push(contenders);
      ofContenders.push(...faultsOf(contenders, network));
    }
    const clientsGoOn = async (): Promise<void> => {
      const before = tokens.length;
      await until('a contender holds the mutex again', () => tokens.length > before);
    };
    const end = performance.now() + seconds * 1_000;
    while (performance.now() < end || new Set(tokens).size < holdersMin) {
      const round = [random.pick(ofContenders), faultOfServer(deployment, random)];
      await inject({ deployment, random, note: print, clientsGoOn }, [round]);
    }
    const reports = await Promise.all(all.map((contenders) => contenders.finish()));
    await client.put(`${name}.log`, 'end');
    await reading;
    assert.deepEqual(
      tokens,
      tokens.toSorted((left, right) => left - right),
      'writes in order',
    );
    const periods = reports.flatMap((report) => report.periods);
    return {
      acquisitions: periods.length,
      writes: tokens.length,
      losses: reports.reduce((sum, report) => sum + report.losses, 0),
      overlapMs: overlapOf(periods),
    };
  } finally {
    for (const contenders of all) contenders.close();
    for (const network of networks) network.close();
    await client.close({ drainMs: 0 });
  }
}

async function readAll(
  log: AsyncIterator<{ readonly value: string }>,
  tokens: number[],
): Promise<void> {
  for (;;) {
    const { value: event } = await log.next();
    if (event === undefined || event.value === 'end') return;
    tokens.push(Number(event.value));
  }
}

/** Returns faults that last up to three times as long as a session. */
function faultsOf(contenders: Contenders, network: Network): Fault[] {
  const fault = (name: string, begin: () => () => void): Fault => ({
    name,
    run: (context) => context.during(begin(), context.random.below(3 * ttl * 1_000)),
  });
  return [
    fault('SIGSTOP of contenders', () => {
      contenders.pause();
      return () => contenders.resume();
    }),
    fault('isolation of contenders', () => network.addFaults({ isHeld: true })),
  ];
}

/**
 * A fault of a gateway may last longer than a session. One of etcd is shorter: some versions have a
 * fault, https://github.com/etcd-io/etcd/issues/15247, by which a leader that was paused revokes
 * the leases that have expired from its point of view, also if the next leader has renewed them.
 */
function faultOfServer({ gateways }: Deployment, random: Random): Fault {
  const kind = random.pick([kill, pause, cutOff]);
  if (gateways.length === 0) return kind('member');
  return random.oneIn(2)
    ? kind('gateway', 200 + random.below(4_800))
    : kind('member', 200 + random.below(1_300));
}

/** Returns the longest time with two holders. Negative: the shortest time between two holders. */
export function overlapOf(periods: readonly HeldPeriod[]): number {
  const inOrder = periods.toSorted((left, right) => left.from - right.from);
  let until = Number.NEGATIVE_INFINITY;
  let overlap = Number.NEGATIVE_INFINITY;
  for (const { from, to } of inOrder) {
    overlap = Math.max(overlap, until - from);
    until = Math.max(until, to);
  }
  return overlap;
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  const { values } = parseArgs({
    options: {
      minutes: { type: 'string', default: '10' },
      seed: { type: 'string', default: '1' },
      /** Uses two gateways before an etcd of three members. */
      gateways: { type: 'boolean', default: false },
    },
  });
  // The servers end with this process.
  const untilExit = { after: () => {} };
  const deployment = values.gateways
    ? await startGateways(untilExit, { members: 3, network: new Network() })
    : await startBehindNetwork(untilExit);
  const options = { seconds: Number(values.minutes) * 60, seed: Number(values.seed) };
  console.log(await contest(deployment, { ...options, print: console.log }));
  await deployment.kill();
}
