import assert from 'node:assert/strict';
import { setMaxListeners } from 'node:events';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import * as present from '@lockstep/client';
import { Random } from '../../../server/src/core/base/random.ts';
import { History, type Outcome, type Pair, type Request } from '../../support/checkers/history.ts';
import { hasWritten } from '../../support/checkers/model.ts';
import type { Deployment } from '../../support/processes/deployment.ts';
import { statusOf, until } from '../../support/processes/processes.ts';
import { answerOf, type Library, pairsIn, startingAt } from './calls.ts';
import { checkRecording } from './check-recording.ts';
import type { Scene } from './fault.ts';
import { finalStates, foreignRevisions } from './final-state.ts';
import type { Recording } from './history-file.ts';
import { everything, RequestGenerator } from './request-generator.ts';
import { Watchers } from './watchers.ts';

export interface LoadOptions {
  readonly seed?: number;
  readonly clients?: number;
  /** The maximum of calls per second, of all clients together. */
  readonly rate?: number;
  readonly callTimeoutMs?: number;
  /** Versions of the client library, which clients and watchers take in turn. */
  readonly libraries?: readonly Library[];
  /**
   * Adds leases, compactions, and watchers that change members. Some of their calls fail without a
   * fault.
   */
  readonly isFull?: boolean;
  readonly print?: (line: string) => void;
}

const holderCount = 3;
/**
 * How many revisions a compaction keeps. The small value compacts revisions that slow watchers
 * still need.
 */
const compactionDistances = [800, 800, 800, 30];
/** The clients count as resumed once this many new writes are acknowledged. */
const writesToResume = 10;

interface Caller {
  readonly name: string;
  readonly library: Library;
  readonly client: present.Client;
  readonly random: Random;
  readonly requests: RequestGenerator;
  /** What the client has read. */
  readonly pairs: Map<string, Pair>;
}

interface Write {
  readonly caller: Caller;
  readonly calledAt: number;
  readonly acknowledgedAt: number;
}

/**
 * Clients that read, write and watch at a limited rate, and record a history of what they saw.
 *
 *     const load = await startLoad(t, await startBehindNetwork(t));
 *     await inject(load, [kill('leader', untilClientsGoOn), pause('follower', 500)]);
 *     await load.check();
 *
 * A test that writes keys itself must use `load.call`, because the checkers reject writes that
 * they do not know.
 */
export class Load<Servers extends Deployment = Deployment> implements Scene<Servers> {
  readonly deployment: Servers;
  readonly random: Random;
  readonly history = new History();
  readonly errors: present.LockstepError[] = [];
  readonly #options: Required<Omit<LoadOptions, 'callTimeoutMs'>> & LoadOptions;
  readonly #callers: Caller[] = [];
  readonly #writers: readonly Caller[];
  readonly #own: Caller;
  readonly #writes: Write[] = [];
  readonly #watchers: Watchers;
  readonly #stopping = new AbortController();
  readonly #running: Promise<void>[];

  constructor(deployment: Servers, options: LoadOptions = {}) {
    const defaults = { seed: 1, clients: 12, rate: 300, libraries: [present], isFull: false };
    this.#options = { ...defaults, print: () => {}, ...options };
    const { seed, clients, rate, libraries, isFull } = this.#options;
    this.deployment = deployment;
    this.random = new Random(seed);
    this.#watchers = new Watchers({ deployment, history: this.history, libraries });
    // Every loop adds a listener to the signal.
    setMaxListeners(0, this.#stopping.signal);
    this.#own = this.#caller('test');
    this.#writers = Array.from({ length: clients }, (_, at) => this.#caller(`c${at}`));
    this.#running = this.#writers.map((one) => this.#readAndWrite(one, (1_000 * clients) / rate));
    if (!isFull) return;
    this.#watchers.addChanging(seed);
    for (let at = 0; at < holderCount; at++) this.#running.push(this.#hold(this.#caller(`h${at}`)));
    this.#running.push(this.#compact(this.#caller('compactor')));
  }

  /** The number of acknowledged writes. */
  get acknowledged(): number {
    return this.#writes.length;
  }

  note(what: string): void {
    this.history.fault(performance.now(), what);
    this.#options.print(what);
  }

  /** Makes a call of the test. The checkers reject writes that are not in the history. */
  call(request: Request): Promise<Outcome> {
    return this.#run(this.#own, request);
  }

  /** Resolves when writes that began after this call were acknowledged. */
  async clientsGoOn(writes = writesToResume): Promise<void> {
    const since = performance.now();
    const hasEnough = (): boolean => this.#writesSince(since).length >= writes;
    await until(`the clients make ${writes} more writes`, hasEnough, this.deployment);
  }

  /**
   * Returns the longest time without an acknowledged write.
   * @param since a value of `performance.now()`.
   */
  longestPauseMs(since: number): number {
    return longestGapMs(
      this.#writes.map((one) => one.acknowledgedAt),
      since,
    );
  }

  /**
   * Stops the calls when each client has written once more, and waits until the watchers have all
   * events.
   * @param deployment the servers at the end, if members were replaced.
   */
  async finish(deployment: Deployment = this.deployment): Promise<Recording> {
    const since = performance.now();
    const haveWritten = (): boolean => {
      const callers = new Set(this.#writesSince(since).map(({ caller }) => caller));
      return this.#writers.every((writer) => callers.has(writer));
    };
    await until('each client writes', haveWritten, deployment);
    this.#stopping.abort();
    await Promise.all(this.#running);
    if (this.#options.isFull) await leasesExpired(deployment);
    const last = await this.call({ type: 'range', ...everything });
    assert(last.type === 'ok', `the last read failed: ${this.errors.at(-1)?.message}`);
    await deployment.recovered();
    const states = await finalStates(deployment);
    this.#watchers.addLate(deployment);
    await this.#watchers.reached(last.revision);
    await this.close();
    this.history.foreign.push(...(await foreignRevisions(deployment)));
    return { seed: this.#options.seed, history: this.history, states };
  }

  /** Finishes the load. @throws Error if its history violates a guarantee. */
  async check(deployment?: Deployment): Promise<Recording> {
    const recording = await this.finish(deployment);
    const { violations, checked, acknowledged, watchEvents } = checkRecording(recording);
    assert.deepEqual(violations, []);
    this.#options.print(
      `checked ${checked} calls, ${acknowledged} writes and ${watchEvents} events`,
    );
    return recording;
  }

  /** Ends all calls and watches immediately. */
  async close(): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.#callers.map(({ client }) => client.close({ drainMs: 0 })));
    await Promise.all([...this.#running, this.#watchers.stop()]);
    this.history.close();
  }

  #writesSince(since: number): Write[] {
    return this.#writes.filter(({ calledAt }) => calledAt > since);
  }

  #caller(name: string): Caller {
    const { seed, libraries, callTimeoutMs } = this.#options;
    const at = this.#callers.length;
    const library = libraries[at % libraries.length] ?? present;
    const endpoints = startingAt(at, this.deployment.endpoints);
    const client = new library.Client({ endpoints, ...(callTimeoutMs && { callTimeoutMs }) });
    const random = new Random(seed * 1_000 + at);
    const requests = new RequestGenerator(name, random);
    const caller = { name, library, client, random, requests, pairs: new Map() };
    this.#callers.push(caller);
    return caller;
  }

  async #run(caller: Caller, request: Request): Promise<Outcome> {
    const calledAt = performance.now();
    const id = this.history.begin(caller.name, request, calledAt);
    const outcome = await answerOf(caller, request).then(
      (answered): Outcome => ({ type: 'ok', ...answered }),
      (error: unknown): Outcome => {
        if (!(error instanceof caller.library.LockstepError)) throw error;
        this.errors.push(error);
        // `reply_evicted` means that the request ran, but its reply is no longer stored.
        const isUnknown = error.ambiguous || error.code === 'reply_evicted';
        return isUnknown ? { type: 'unknown' } : { type: 'refused', code: error.code };
      },
    );
    const endedAt = performance.now();
    this.history.ended(id, outcome, endedAt);
    if (outcome.type !== 'ok') return outcome;
    if (hasWritten(outcome.answer))
      this.#writes.push({ caller, calledAt, acknowledgedAt: endedAt });
    for (const pair of pairsIn(outcome.answer)) caller.pairs.set(pair.key, pair);
    return outcome;
  }

  async #readAndWrite(caller: Caller, pauseMs: number): Promise<void> {
    const { random, requests, client, pairs } = caller;
    while (await this.#pause(pauseMs * (0.5 + random.below(1_000) / 1_000))) {
      await this.#run(caller, requests.next({ revision: client.seenRevision, pairs }));
    }
  }

  /** Grants leases with keys, and renews some, revokes some and lets others expire. */
  async #hold(caller: Caller): Promise<void> {
    const { random } = caller;
    while (await this.#pause(random.below(300))) {
      const ttlMs = 1_000 * (2 + random.below(3));
      const granted = await this.#run(caller, { type: 'grant', ttlMs });
      if (granted.type !== 'ok' || granted.answer.type !== 'grant') continue;
      const { lease } = granted.answer;
      for (let count = 1 + random.below(3); count > 0; count--) {
        const key = random.oneIn(4) ? `k/0${count}` : `l/${caller.name}/${count}`;
        await this.#run(caller, { type: 'put', key, value: caller.requests.value(), lease });
      }
      for (let renewals = random.below(4); renewals > 0; renewals--) {
        if (!(await this.#pause(ttlMs / 3))) return;
        await this.#run(caller, { type: 'renew', lease });
      }
      // Sometimes waits longer than the TTL, so that the lease has expired before it is revoked.
      if (!(await this.#pause(random.below(ttlMs)))) return;
      if (random.oneIn(2)) await this.#run(caller, { type: 'revoke', lease });
    }
  }

  async #compact(caller: Caller): Promise<void> {
    const { random } = caller;
    while (await this.#pause(1_000 + random.below(5_000))) {
      await this.#run(caller, { type: 'range', key: 'k/00' });
      const revision = caller.client.seenRevision - random.pick(compactionDistances);
      if (revision > 1) await this.#run(caller, { type: 'compact', revision });
    }
  }

  /** Returns false once the load stops. */
  async #pause(ms: number): Promise<boolean> {
    const { signal } = this.#stopping;
    await sleep(ms, undefined, { signal }).catch(() => {});
    return !signal.aborted;
  }
}

/** Returns the longest gap between the events from `since` until now, by `performance.now()`. */
export function longestGapMs(events: readonly number[], since: number): number {
  const times = [since, ...events.filter((at) => at > since), performance.now()];
  return times.reduce((longest, at, place) => Math.max(longest, at - (times[place - 1] ?? at)), 0);
}

/** Starts a load that ends with the test. Resolves when its clients write. */
export async function startLoad<Servers extends Deployment>(
  t: TestContext,
  deployment: Servers,
  options: LoadOptions = {},
): Promise<Load<Servers>> {
  const load = new Load(deployment, { print: (line) => t.diagnostic(line), ...options });
  t.after(() => load.close());
  await load.clientsGoOn(100);
  return load;
}

/** The load has stopped, so no client renews a lease. */
async function leasesExpired({ members }: Deployment): Promise<void> {
  await until('all leases have expired', async () => {
    const statuses = await Promise.all(members.map(({ address }) => statusOf(address)));
    return statuses.every(({ leases }) => leases === 0);
  });
}
