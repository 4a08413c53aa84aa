/**
 * The clients of the gateways, and the records of what they saw. A restore gives the store a second
 * history, and watches list their keys again. The history of `faults/load.ts` can express neither.
 */

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, LiveCache, LockstepError, type WatchEvent } from '@lockstep/client';
import { Random } from '../../../../server/src/core/base/random.ts';
import { monotonicMs, until } from '../../../support/processes/processes.ts';
import { startingAt } from '../../faults/calls.ts';
import { Contenders } from '../../locks/contest.ts';
import type { ContestReport } from '../../locks/contest-process.ts';
import type { EventRecord, TrueEvent, WatchRecord } from './check-watches.ts';
import { type GatewayServers, prefix } from './servers.ts';

export const watchedPrefix = `${prefix}keys/` as const;
const writers = 5;
const keysEach = 10;
const endKey = 'end';
const writesPauseMsMax = 500;
const watchesEach = 5;
const contenderProcesses = 4;
const contendersEach = 5;
/**
 * Longer than any freeze: a leader of etcd that was frozen for longer revokes leases that their
 * clients still renew, and the lock then has two holders for a moment.
 */
const ttl = 15;
const holdMsMax = 300;
const retryMs = 100;

export class Load {
  /** When each write was acknowledged, by {@link textOf}. */
  readonly acknowledged = new Map<string, number>();
  readonly watches: WatchRecord[] = [];
  readonly errors: Record<string, number> = {};
  readonly #servers: GatewayServers;
  readonly #clients: Client[] = [];
  readonly #writing: Promise<void>[] = [];
  readonly #watching: Promise<void>[] = [];
  readonly #contenders: Contenders[] = [];
  readonly #random: Random;
  #cache: LiveCache | undefined;
  #isStopped = false;
  #isClosed = false;

  constructor(servers: GatewayServers, seed: number) {
    this.#servers = servers;
    this.#random = new Random(seed);
  }

  async start(watches: number): Promise<void> {
    const { endpoints, authFile } = this.#servers;
    this.#cache = await LiveCache.open(this.#client(), { prefix: watchedPrefix });
    this.watch(watches, false);
    await until('the watches have begun', () =>
      this.watches.every(({ items }) => items.length > 0),
    );
    for (let at = 0; at < writers; at++) {
      this.#writing.push(this.#write(this.#client(), at, new Random(this.#random.next())));
    }
    const plan = { name: `${prefix}lock`, ttl, contenders: contendersEach, holdMsMax, authFile };
    for (let at = 0; at < contenderProcesses; at++) {
      this.#contenders.push(
        await Contenders.start({ ...plan, endpoints: startingAt(at, endpoints) }),
      );
    }
  }

  /**
   * Opens watches of all keys, or of those of one writer.
   * @param isLate whether etcd was restored before.
   */
  watch(count: number, isLate: boolean): void {
    let client = this.#client();
    for (let at = 0; at < count; at++) {
      if (at % watchesEach === 0) client = this.#client();
      const own = this.watches.length % (writers + 1);
      const record: WatchRecord = {
        name: `watch ${this.watches.length + 1}`,
        prefix: own === writers ? watchedPrefix : `${watchedPrefix}${own}/`,
        isLate,
        items: [],
      };
      this.watches.push(record);
      this.#watching.push(this.#watch(client, record));
    }
  }

  /** Clients begin at different gateways. */
  #client(): Client {
    const { endpoints, authFile } = this.#servers;
    const client = new Client({
      endpoints: startingAt(this.#clients.length, endpoints),
      learnEndpoints: false,
      auth: () => JSON.parse(readFileSync(authFile, 'utf8')),
    });
    this.#clients.push(client);
    return client;
  }

  async #write(client: Client, writer: number, random: Random): Promise<void> {
    for (let count = 1; !this.#isStopped; count++) {
      const key = `${watchedPrefix}${writer}/${random.below(keysEach)}`;
      try {
        if (random.oneIn(8)) {
          const { header, deleted } = await client.delete(key);
          if (deleted > 0) this.#acknowledge({ revision: header.revision, key, value: '' });
        } else {
          const value = String(count);
          const { header } = await client.put(key, value);
          this.#acknowledge({ revision: header.revision, key, value });
        }
      } catch (error) {
        this.#count(error);
      }
      await sleep(random.below(writesPauseMsMax));
    }
  }

  #acknowledge(event: TrueEvent): void {
    this.acknowledged.set(textOf(event), monotonicMs());
  }

  /** Continues after an error as an application would. */
  async #watch(client: Client, record: WatchRecord): Promise<void> {
    let resume: string | undefined;
    while (!this.#isClosed) {
      const from = resume === undefined ? { initial: true } : { resume };
      const watch = client.watch({ prefix: record.prefix, onCompaction: 'relist', ...from });
      try {
        for await (const item of watch.items()) {
          if (item.type === 'events') {
            const { isListed } = item;
            for (const event of item.events) {
              record.items.push({ type: 'event', isListed, ...recordOf(event) });
            }
          } else if (item.type === 'relisted' || (item.type === 'synced' && resume === undefined)) {
            const kind = item.type === 'synced' ? 'listed' : item.reset ? 'reset' : 'relisted';
            record.items.push({ type: 'mark', kind, revision: item.revision });
          }
        }
        return;
      } catch (error) {
        this.#count(error);
        resume = watch.resumeToken ?? resume;
        await sleep(retryMs);
      }
    }
  }

  #count(error: unknown): void {
    if (!(error instanceof LockstepError)) throw error;
    this.errors[error.code] = (this.errors[error.code] ?? 0) + 1;
  }

  /** Ends the contest, and adds the errors of the contenders. */
  async stopContest(): Promise<ContestReport[]> {
    const reports = await Promise.all(this.#contenders.map((contenders) => contenders.finish()));
    for (const { errors } of reports) {
      for (const [code, count] of Object.entries(errors)) {
        this.errors[code] = (this.errors[code] ?? 0) + count;
      }
    }
    return reports;
  }

  /**
   * Ends the writes with one that each watch should deliver as its last event. Returns the
   * revision.
   */
  async stopWrites(timeoutMs: number): Promise<number> {
    this.#isStopped = true;
    await Promise.all(this.#writing);
    let revision = 0;
    for (let at = 0; at < writers; at++) {
      const key = `${watchedPrefix}${at}/${endKey}`;
      revision = (await this.#client().put(key, 'end', { timeoutMs })).header.revision;
    }
    return revision;
  }

  /** Returns the watches that have not delivered the last event. */
  unfinished(): string[] {
    const isEnd = (key: string, own: string): boolean =>
      key === `${own === watchedPrefix ? `${watchedPrefix}${writers - 1}/` : own}${endKey}`;
    return this.watches
      .filter(
        ({ prefix: own, items }) =>
          !items.some((item) => item.type === 'event' && isEnd(item.key, own)),
      )
      .map(({ name }) => name);
  }

  /** Returns the content of the cache; the reason if it did not reach the revision. */
  async cached(revision: number, timeoutMs: number): Promise<ReadonlyMap<string, string> | string> {
    try {
      await this.#cache?.waitFor(revision, { timeoutMs });
      return new Map([...(this.#cache?.entries() ?? [])].map(({ key, value }) => [key, value]));
    } catch (error) {
      return String(error);
    }
  }

  async close(): Promise<void> {
    this.#isStopped = true;
    this.#isClosed = true;
    for (const contenders of this.#contenders) contenders.close();
    await Promise.all(this.#clients.map((client) => client.close({ drainMs: 0 })));
    await Promise.all([...this.#writing, ...this.#watching]);
  }
}

function recordOf({ revision, key, value }: WatchEvent): EventRecord {
  return { revision, key, value, at: monotonicMs() };
}

export function textOf({ revision, key, value }: TrueEvent): string {
  return `${revision} ${key}=${value}`;
}

/** Reverses {@link textOf}. */
export function eventOf(text: string): TrueEvent {
  const [, revision, key = '', value = ''] = /^(\d+) ([^=]*)=(.*)$/.exec(text) ?? [];
  return { revision: Number(revision), key, value };
}
