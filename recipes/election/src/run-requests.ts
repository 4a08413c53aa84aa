import {
  type Client,
  type Compare,
  compare,
  DeniedError,
  type KeyValue,
  type Operation,
  op,
  pause,
} from '@lockstep/client';
import { follow, type KeySource, messageOf } from '@lockstep/client/internal';
import { objectIn, whenAborted } from '@lockstep/locks/internal';
import { pauseSuffix } from './job-pause.ts';
import { recordSuffix } from './job-record.ts';

/** A run that was started on request. */
export interface StartedRun {
  /** Counts the runs of all members, from 1. */
  readonly number: number;
  /** By the wall clock of the leader. */
  readonly startedAt: Date;
}

const followAgainMs = 5_000;

/** Returns the prefix of the keys of requests. Each request has a lease, and its value becomes the answer. */
export function requestsPrefixOf(name: string): string {
  // The last part tells requests from the keys of a lock or job with the name `<name>.run-now`.
  return `${name}.run-now/request-`;
}

/** Returns the answer of the leader; undefined if there is none yet. */
export function answerIn(kv: KeyValue): StartedRun | undefined {
  const { number, startedAt } = objectIn(kv);
  if (typeof number !== 'number' || typeof startedAt !== 'number') return undefined;
  return { number, startedAt: new Date(startedAt) };
}

/** The requests that the leader of a job has not answered yet. Also wakes the leader when the job is paused or resumed, or its record is deleted. */
export class RunRequests {
  readonly #client: Client;
  readonly #prefix: string;
  readonly #recordKey: string;
  readonly #pending = new Map<string, KeyValue>();
  readonly #over = new AbortController();
  readonly #following: Promise<void>;
  #news = new AbortController();

  constructor(client: Client, name: string, onError: (error: unknown) => void) {
    this.#client = client;
    this.#prefix = requestsPrefixOf(name);
    this.#recordKey = name + recordSuffix;
    this.#following = this.#follow(name, onError).catch(() => {});
  }

  get first(): KeyValue | undefined {
    return this.#pending.values().next().value;
  }

  /** Resolves after `ms` milliseconds, when the signal aborts, or when there is news since the last wait. */
  async wait(ms: number, signal: AbortSignal): Promise<void> {
    const news = this.#news;
    const stopListening = whenAborted(signal, () => news.abort());
    await pause(this.#client.clock, ms, news.signal);
    stopListening();
    if (news.signal.aborted) this.#news = new AbortController();
  }

  /** Removes a request that was withdrawn. */
  async check({ key, modRevision }: KeyValue): Promise<void> {
    const kv = await this.#client.get(key);
    if (kv?.modRevision !== modRevision) this.#pending.delete(key);
  }

  async close(): Promise<void> {
    this.#over.abort();
    await this.#following;
  }

  /** Rejects when this object or the client is closed. */
  async #follow(name: string, onError: (error: unknown) => void): Promise<void> {
    let readsPause = true;
    let hasFailed = false;
    const source: KeySource = async () => {
      this.#pending.clear();
      // The job may have been resumed meanwhile.
      if (hasFailed) this.#news.abort();
      return {
        ranges: [
          { prefix: this.#prefix },
          this.#recordKey,
          ...(readsPause ? [name + pauseSuffix] : []),
        ],
      };
    };
    // A login or a permission that was refused may work again.
    const retryAfter = (error: unknown): number => {
      if (this.#client.closing.aborted) throw error;
      // A role that was made for version 1.0 may permit only the other keys.
      readsPause = !(readsPause && error instanceof DeniedError);
      if (!readsPause) return 0;
      const what = `the job ${JSON.stringify(name)} cannot be started by runNow: ${messageOf(error)}`;
      if (!hasFailed) onError(new Error(what, { cause: error }));
      hasFailed = true;
      return followAgainMs;
    };
    const { signal } = this.#over;
    for await (const { events } of follow(this.#client, source, { signal, retryAfter })) {
      for (const { type, kv } of events) {
        if (!kv.key.startsWith(this.#prefix)) {
          // The leader writes the record itself.
          if (kv.key !== this.#recordKey || type === 'delete') this.#news.abort();
        } else if (type === 'put' && answerIn(kv) === undefined) this.#pending.set(kv.key, kv);
        else this.#pending.delete(kv.key);
      }
      if (events.length > 0 && this.#pending.size > 0) this.#news.abort();
    }
  }
}

export interface RequestAnswer {
  readonly conditions: readonly Compare[];
  readonly writes: readonly Operation<unknown>[];
}

/** Returns the part of a transaction that answers a request unless it was withdrawn. */
export function answerTo(
  { key, modRevision, lease }: KeyValue,
  run: { readonly number: number; readonly startedAt: number },
): RequestAnswer {
  return {
    conditions: [compare.modRevision(key, '=', modRevision)],
    writes: [op.put(key, JSON.stringify(run), { lease })],
  };
}
