import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, Watch } from '@lockstep/client';
import * as present from '@lockstep/client';
import { Random } from '../../../server/src/core/base/random.ts';
import type {
  History,
  WatchedEvent,
  WatcherRecord,
  WatchSession,
} from '../../support/checkers/history.ts';
import type { Deployment } from '../../support/processes/deployment.ts';
import { until } from '../../support/processes/processes.ts';
import { type Library, pairOf, startingAt } from './calls.ts';
import { everything } from './request-generator.ts';

type WatchRequest = Omit<WatcherRecord, 'sessions' | 'name'>;

/** Stands in for the member in the sessions of a client that reconnects automatically. */
export const anyMember = 'any';

const progressEveryMs = 500;
const againMs = 50;

export interface WatchersOptions {
  readonly deployment: Deployment;
  readonly libraries: readonly Library[];
  readonly history: History;
}

/** The requests of the watchers that change between members. */
const watchRequests: readonly WatchRequest[] = [
  { ...everything, prevKv: true },
  { key: 'k/', rangeEnd: 'k0', prevKv: true, only: 'puts' },
  { key: 'k/', rangeEnd: 'k0', prevKv: false, only: 'deletes' },
  { key: 'l/', rangeEnd: 'l0', prevKv: true },
  { key: 'k/03', prevKv: true },
];

/** A watcher that continues after lost connections and compactions. */
class Watcher {
  readonly record: WatcherRecord;
  readonly #stopping = new AbortController();
  readonly #running: Promise<void>;
  /** The start revision of the next session. */
  #next = 1;
  #watch: Watch | undefined;

  constructor(
    record: WatcherRecord,
    run: (watcher: Watcher, signal: AbortSignal) => Promise<void>,
  ) {
    this.record = record;
    this.#running = run(this, this.#stopping.signal);
  }

  /** The watcher has received all events up to this revision. */
  get lastRevision(): number {
    return this.#next - 1;
  }

  /** Watches with `client` until the watch fails or the signal is aborted. */
  async session(
    client: Client,
    member: string,
    signal: AbortSignal,
    library: Library = present,
  ): Promise<void> {
    const { key, rangeEnd, prevKv, only, sessions } = this.record;
    const session: WatchSession = { member, from: this.#next, items: [] };
    sessions.push(session);
    const keys = rangeEnd === undefined ? { key } : { key, rangeEnd };
    const watch = client.watch({
      ...keys,
      startRevision: this.#next,
      prevKv,
      noPut: only === 'deletes',
      noDelete: only === 'puts',
      progressNotify: true,
    });
    this.#watch = watch;
    const close = (): void => watch.close();
    signal.addEventListener('abort', close, { once: true });
    if (signal.aborted) close();
    try {
      await this.#take(watch, session);
      session.items.push({ type: 'ended', reason: 'closed' });
    } catch (error) {
      if (!(error instanceof library.LockstepError)) throw error;
      const isOvertaken = error instanceof library.WatchCompactedError;
      const resume = isOvertaken ? { resumeAt: error.resumeRevision } : {};
      session.items.push({ type: 'ended', reason: error.code, ...resume });
      if (isOvertaken) this.#next = error.resumeRevision;
    } finally {
      signal.removeEventListener('abort', close);
      this.#watch = undefined;
    }
  }

  async #take(watch: Watch, { items }: WatchSession): Promise<void> {
    for await (const item of watch.items()) {
      // Has the revision at which the watch was created, and may arrive after newer events.
      if (item.type === 'synced') continue;
      const { revision } = item;
      if (item.type === 'events') {
        const events = item.events.map(({ type, kv, prevKv }): WatchedEvent => {
          const prev = prevKv === undefined ? {} : { prev: pairOf(prevKv) };
          return { type, pair: pairOf(kv), ...prev };
        });
        items.push({ type: 'events', revision, events });
      } else items.push({ type: 'progress', revision });
      this.#next = Math.max(this.#next, revision + 1);
    }
  }

  async requestProgress(): Promise<void> {
    // Fails while no member is reachable. The timer soon sends the next request.
    await this.#watch?.requestProgress().catch(() => {});
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }
}

/**
 * Watchers with different requests: some leave reconnects to the client, others change members
 * themselves.
 */
export class Watchers {
  readonly #all: Watcher[] = [];
  readonly #options: WatchersOptions;
  readonly #progress: NodeJS.Timeout;

  /** Starts a watcher of all keys at each server, for each library. */
  constructor(options: WatchersOptions) {
    this.#options = options;
    const { endpoints, fronts } = options.deployment;
    for (const [number, library] of options.libraries.entries()) {
      for (const [at, { name }] of fronts.entries()) {
        const client = new library.Client({ endpoints: startingAt(at, endpoints) });
        this.#addSteady(`watcher of library ${number + 1} that began at ${name}`, client, library);
      }
    }
    this.#progress = setInterval(() => {
      for (const watcher of this.#all) watcher.requestProgress().catch(() => {});
    }, progressEveryMs);
  }

  addChanging(seed: number): void {
    for (const [at, request] of watchRequests.entries()) {
      const name = `watcher ${at + 1} that changes members`;
      const record = this.#options.history.watcher({ name, ...request });
      const random = new Random(seed * 1_000 + 500 + at);
      this.#all.push(
        new Watcher(record, (watcher, signal) => this.#changeMembers(watcher, random, signal)),
      );
    }
  }

  /** Adds watchers that each read the stored history of one server. */
  addLate({ fronts }: Deployment): void {
    for (const { name, address } of fronts) {
      const client = new present.Client({ endpoints: address, learnEndpoints: false });
      this.#addSteady(`late watcher at ${name}`, client, present);
    }
  }

  /** Resolves when each watcher has received all events up to the revision. */
  async reached(revision: number): Promise<void> {
    const late = (): string =>
      this.#all
        .filter(({ lastRevision }) => lastRevision < revision)
        .map(({ lastRevision, record }) => `${record.name} is at revision ${lastRevision}`)
        .join('; ');
    await until(`all watchers are at revision ${revision}`, () => late() === '', {
      describe: late,
    });
  }

  async stop(): Promise<void> {
    clearInterval(this.#progress);
    await Promise.all(this.#all.map((watcher) => watcher.stop()));
  }

  /** Watches with a client that reconnects automatically. Only a compaction may end a session. */
  #addSteady(name: string, client: Client, library: Library): void {
    const record = this.#options.history.watcher({ name, ...everything, prevKv: true });
    const run = async (watcher: Watcher, signal: AbortSignal): Promise<void> => {
      while (!signal.aborted) {
        await watcher.session(client, anyMember, signal, library);
        await rest(againMs, signal);
      }
      await client.close({ drainMs: 0 });
    };
    this.#all.push(new Watcher(record, run));
  }

  /** Changes to another member after a random time, or when the connection is lost. */
  async #changeMembers(watcher: Watcher, random: Random, signal: AbortSignal): Promise<void> {
    const { endpoints, fronts } = this.#options.deployment;
    while (!signal.aborted) {
      const at = random.below(endpoints.length);
      const client = new present.Client({ endpoints: endpoints[at], learnEndpoints: false });
      const leave = new AbortController();
      const stays = AbortSignal.any([signal, leave.signal]);
      const done = Promise.race([rest(500 + random.below(4_000), stays), lost(client, stays)]);
      const left = done.then(() => leave.abort());
      await watcher.session(client, fronts[at]?.name ?? '', stays);
      leave.abort();
      await left;
      await client.close({ drainMs: 0 });
      // Sometimes pauses until the next revision of the watcher has been compacted.
      await rest(random.oneIn(5) ? 3_000 : againMs, signal);
    }
  }
}

/** Resolves when an established connection is lost. */
async function lost(client: Client, signal: AbortSignal): Promise<void> {
  let wasThere = false;
  try {
    for await (const { state } of client.connections({ signal })) {
      if (wasThere && state !== 'connected') return;
      wasThere ||= state === 'connected';
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

async function rest(ms: number, signal: AbortSignal): Promise<void> {
  // An abort ends the wait early.
  await sleep(ms, undefined, { signal }).catch(() => {});
}
