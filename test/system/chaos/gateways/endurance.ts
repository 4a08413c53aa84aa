/**
 * Kills and freezes gateways and members of an etcd, restores the etcd from a snapshot once,
 * changes the clients' password once, and checks the records of the clients.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '../../../../server/src/core/base/random.ts';
import { monotonicMs, until } from '../../../support/processes/processes.ts';
import { type Fault, inject, kill, pause } from '../../faults/fault.ts';
import type { ContestReport } from '../../locks/contest-process.ts';
import { EtcdReader } from '../../support/etcd-reader.ts';
import type { TrueEvent } from './check-watches.ts';
import type { Stop } from './delays.ts';
import { DirectWrites } from './direct-writes.ts';
import { Load, watchedPrefix } from './load.ts';
import { GatewayServers, root } from './servers.ts';
import { Timeline } from './timeline.ts';

export interface EnduranceOptions {
  readonly seconds: number;
  readonly seed: number;
  /**
   * Whether etcd has a higher revision than before when the gateways reach it after the restore.
   */
  readonly overtakes: boolean;
  readonly print: (line: string) => void;
}

export interface EnduranceResult {
  readonly load: Load;
  readonly reports: readonly ContestReport[];
  /** When the contest ended. */
  readonly endedAt: number;
  readonly timeline: Timeline;
  readonly faults: ReadonlyMap<string, number>;
  /** Errors outside the records, for example a server that did not recover in time. */
  readonly failures: readonly string[];
  /** Undefined if the run failed before. */
  readonly restore: Restore | undefined;
  /** All events of the watched keys in etcd after the run. */
  readonly history: readonly TrueEvent[];
  /** The content of the cache; the reason if it is not up to date. */
  readonly cached: ReadonlyMap<string, string> | string;
  readonly stored: ReadonlyMap<string, string>;
  readonly directPauseMs: number;
}

export interface Restore extends Stop {
  readonly snapshotAt: number;
}

const watches = 40;
const lateWatches = 10;
const lastsMsMin = 300;
const lastsMsMax = 12_000;
const calmMsMax = 2_000;
/** How long servers take to start, for the plan. */
const recoveryMs = 1_500;
const settleMs = 20_000;
/** Writes of at least this time are lost with the restore. */
const lostMsMin = 2_000;
const passwordLaterMsMax = 2_000;
const stallMsMin = 1_000;
const stallCheckMs = 100;

/**
 * The faults of a run. Besides those of servers, it restores the etcd once and changes the password
 * once.
 */
class Endurance {
  readonly #servers: GatewayServers;
  readonly #load: Load;
  readonly #timeline: Timeline;
  readonly faults = new Map<string, number>();
  restore: Restore | undefined;

  constructor(servers: GatewayServers, load: Load, timeline: Timeline) {
    this.#servers = servers;
    this.#load = load;
    this.#timeline = timeline;
  }

  async run(random: Random, { seconds, overtakes }: EnduranceOptions): Promise<void> {
    const once = [
      this.#restoreEtcd(lostMsMin + random.below(lostMsMin), overtakes),
      this.#changePassword(random.below(passwordLaterMsMax)),
    ];
    if (random.oneIn(2)) once.reverse();
    // Plans everything before the start, so that the seed decides it on slow machines too.
    const rounds: Fault[][] = [];
    const parts = once.length + 1;
    let plannedMs = 0;
    for (let part = 1; part <= parts; part++) {
      while (plannedMs < (seconds * 1_000 * part) / parts) {
        const both = ['gateway', 'member'] as const;
        const roles = random.oneIn(3) ? both : [random.pick(both)];
        const times = roles.map(() => lastsMsMin + random.below(lastsMsMax - lastsMsMin));
        plannedMs += Math.max(...times) + calmMsMax / 2 + recoveryMs;
        rounds.push(roles.map((role, at) => random.pick([kill, pause])(role, times[at])));
      }
      rounds.push(...once.splice(0, 1).map((fault) => [fault]));
    }
    // Clients that don't resume show up in the report as long delays.
    const clientsGoOn = (): Promise<void> => sleep(random.below(calmMsMax));
    const scene = { deployment: this.#servers, random, note: () => {}, clientsGoOn };
    await inject(
      scene,
      rounds.map((round) => round.map((fault) => this.#recorded(fault))),
    );
  }

  #recorded({ name, run }: Fault): Fault {
    return {
      name,
      run: (context) => {
        this.faults.set(name, (this.faults.get(name) ?? 0) + 1);
        return this.#timeline.during(name, () => run(context));
      },
    };
  }

  /** The writes of `lostMs` are lost. */
  #restoreEtcd(lostMs: number, overtakes: boolean): Fault {
    const run = async (): Promise<string> => {
      const snapshotAt = await this.#servers.saveSnapshot();
      await sleep(lostMs);
      const from = monotonicMs();
      await this.#servers.restore(overtakes);
      this.restore = { snapshotAt, from, to: monotonicMs() };
      await this.#servers.recovered();
      this.#load.watch(lateWatches, true);
      return `to revision ${snapshotAt}`;
    };
    return { name: 'a restore of etcd', run };
  }

  /** The clients learn the password after `laterMs`. */
  #changePassword(laterMs: number): Fault {
    const run = async (): Promise<string> => {
      await this.#servers.changePassword('second', laterMs);
      return `known after ${laterMs} ms`;
    };
    return { name: 'a new password', run };
  }
}

export async function endure(options: EnduranceOptions): Promise<EnduranceResult> {
  const random = new Random(options.seed);
  const servers = await GatewayServers.start();
  const timeline = new Timeline(options.print);
  const load = new Load(servers, random.next());
  const direct = new DirectWrites(servers, timeline);
  const stalls = noteStalls(timeline);
  try {
    await load.start(watches);
    const endurance = new Endurance(servers, load, timeline);
    const failures: string[] = [];
    await endurance.run(random, options).catch((error: unknown) => {
      failures.push(String(error));
    });
    const endedAt = monotonicMs();
    const reports = await load.stopContest();
    const revision = await load.stopWrites(settleMs);
    // The checks report what is still missing.
    await until('the watches are complete', () => load.unfinished().length === 0).catch(() => {});
    const { faults, restore } = endurance;
    return {
      load,
      timeline,
      reports,
      endedAt,
      failures,
      faults,
      restore,
      ...(await readEtcd(servers, revision)),
      cached: await load.cached(revision, settleMs),
      directPauseMs: direct.longestPauseMs,
    };
  } finally {
    clearInterval(stalls);
    await Promise.all([direct.stop(), load.close()]);
    await servers.kill();
  }
}

async function readEtcd(
  servers: GatewayServers,
  revision: number,
): Promise<Pick<EnduranceResult, 'history' | 'stored'>> {
  const keys = { key: watchedPrefix, rangeEnd: `${watchedPrefix.slice(0, -1)}0` };
  using reader = new EtcdReader(servers.member(0).address, keys, root);
  const { pairs } = await reader.read();
  const stored = new Map(pairs.map(({ key, value }) => [key, value]));
  return { history: await reader.history(revision), stored };
}

/** Notes when this program did not run for some time, since its records are then late. */
function noteStalls(timeline: Timeline): NodeJS.Timeout {
  let last = monotonicMs();
  return setInterval(() => {
    const now = monotonicMs();
    if (now - last > stallMsMin) timeline.add('this program did not run', last, now);
    last = now;
  }, stallCheckMs);
}
