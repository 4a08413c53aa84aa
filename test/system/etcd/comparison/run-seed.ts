import { KV, Lease } from '../../../../server/src/etcd/gen/rpc_pb.ts';
import {
  bytes,
  callOf,
  type RpcCall,
  rpcCall,
} from '../../../../server/test/support/store-requests/messages.ts';
import { align } from './align.ts';
import type { AllowList } from './allowed.ts';
import type { ComparedApi, Outcome } from './compared-api.ts';
import { ComparedWatches, type Pair } from './compared-watches.ts';
import { compareOutcomes, type Difference } from './difference.ts';
import { freshCalls } from './fresh.ts';
import { MessageGenerator, type Planned } from './generator.ts';
import type { Reach } from './reach.ts';
import type { RpcRequest, WatchMessage } from './rpc-request.ts';

export interface SeedOptions {
  readonly seed: number;
  readonly calls: number;
  readonly reach: Reach;
  readonly allowed: AllowList;
  /** Adds a fault to Lockstep, which the comparison must find. */
  readonly plant?: (api: ComparedApi) => ComparedApi;
}

export interface SeedResult {
  /** Empty if all responses were equal. The run stops at the first request with a difference. */
  readonly found: readonly Difference[];
  readonly requests: readonly RpcRequest[];
}

/** The last calls of a run read this many past revisions. */
const pastReads = 12;

/** Runs one seed on both servers, which may be in any state. */
export async function runSeed(servers: Pair, options: SeedOptions): Promise<SeedResult> {
  const revision = await align(servers);
  const [etcd, lockstep] = servers;
  const run = new SeedRun([etcd, options.plant?.(lockstep) ?? lockstep], options, revision);
  const found = await run.run(options.calls);
  return { found, requests: run.requests };
}

export async function runFresh(
  [etcd, lockstep]: Pair,
  { reach, allowed }: Pick<SeedOptions, 'reach' | 'allowed'>,
): Promise<SeedResult> {
  const requests: RpcRequest[] = [];
  for (const call of freshCalls.map(callOf)) {
    requests.push(call);
    const [one, other] = await Promise.all([etcd.call(call), lockstep.call(call)]);
    reach.call({ rpc: call, from: undefined, sequence: undefined }, one);
    const found = compareOutcomes(call, one, other, 0).filter((each) => !allowed.allows(each));
    if (found.length > 0) return { found, requests };
  }
  return { found: [], requests };
}

class SeedRun {
  readonly requests: RpcRequest[] = [];
  readonly #servers: Pair;
  readonly #options: SeedOptions;
  readonly #generator: MessageGenerator;
  readonly #watches: ComparedWatches;

  constructor(servers: Pair, options: SeedOptions, revision: number) {
    this.#servers = servers;
    this.#options = options;
    this.#generator = new MessageGenerator(options.seed, revision);
    this.#watches = new ComparedWatches(servers, this.#generator, options);
  }

  async run(calls: number): Promise<readonly Difference[]> {
    for (let at = 0; at < calls; at++) {
      const found = await this.#request(this.#generator.next(this.#watches.find));
      if (found.length > 0) return found;
    }
    for (const rpc of this.#lastCalls()) {
      const found = await this.#request({ rpc, from: undefined, sequence: undefined });
      if (found.length > 0) return found;
    }
    const found = await this.#watches.settle();
    this.#watches.countEvents();
    return found;
  }

  /** Returns calls that read the current state, past states, and the leases with their keys. */
  #lastCalls(): RpcCall[] {
    const { revision, compacted, leases } = this.#generator;
    const step = Math.max(1, Math.floor((revision - compacted) / pastReads));
    const past = Array.from({ length: pastReads }, (_, at) => compacted + at * step);
    const everything = { key: bytes('\0'), rangeEnd: bytes('\0') };
    return [
      ...[...past.filter((at) => at <= revision), 0].map((at) =>
        rpcCall(KV.method.range, { ...everything, revision: BigInt(at) }),
      ),
      rpcCall(Lease.method.leaseLeases, {}),
      ...leases.map((ID) => rpcCall(Lease.method.leaseTimeToLive, { ID, keys: true })),
    ];
  }

  async #request(planned: Planned): Promise<readonly Difference[]> {
    const { rpc } = planned;
    this.requests.push(rpc);
    const found =
      rpc.kind === 'watch' ? await this.#watch(planned, rpc) : await this.#call(planned, rpc);
    return found.filter((difference) => !this.#options.allowed.allows(difference));
  }

  async #call(planned: Planned, call: RpcCall): Promise<readonly Difference[]> {
    const [etcd, lockstep] = this.#servers;
    const { compacted } = this.#generator;
    if ('expected' in planned.rpc) {
      const { row, code, message } = planned.rpc.expected;
      if (lockstep.name === 'etcd') return [];
      this.#options.allowed.count(row);
      const expected: Outcome = { code, message, answers: [] };
      return compareOutcomes(call, expected, await lockstep.call(call), compacted);
    }
    if (call.method.name === 'Compact') {
      const found = await this.#watches.beforeCompaction();
      if (found.length > 0) return found;
    }
    const [one, other] = await Promise.all([etcd.call(call), lockstep.call(call)]);
    this.#options.reach.call(planned, one);
    this.#generator.learn(planned, one);
    return compareOutcomes(call, one, other, compacted);
  }

  async #watch(planned: Planned, message: WatchMessage): Promise<readonly Difference[]> {
    const union = message.request.requestUnion;
    switch (union?.case) {
      case 'createRequest':
        return this.#watches.create(planned, message, union.value);
      case 'cancelRequest':
        return this.#watches.cancel(planned, message, BigInt(union.value.watchId ?? 0n));
      case 'progressRequest':
        this.#options.reach.count('watch: progress request');
        return this.#watches.settle();
      default:
        this.#options.reach.count('watch: request of no kind');
        this.#watches.send(message);
        return [];
    }
  }
}
