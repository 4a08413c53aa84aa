import { type Client, DeniedError, pause, type WatchSelector } from '@lockstep/client';
import { messageOf, waitAtMost } from '@lockstep/client/internal';
import { QueueMonitor } from '@lockstep/election/internal';
import { readableRanges } from '../auth/readable-ranges.ts';
import { type Context, print, printableText, warn } from '../framework/index.ts';
import { describeRanges } from './describe-ranges.ts';
import { exporterMetrics, type Reading } from './metrics.ts';

const scanPollMs = 50;
/** An election without candidates has no keys, so the exporter has to remember that it existed. */
const electionMemoryMs = 24 * 3_600_000;

/**
 * Reads the store for each scrape. While that fails, it repeats the last reading, so that an outage
 * neither resolves alerts nor makes every job look late.
 */
export class Collector {
  readonly #context: Context;
  readonly #client: Client;
  readonly #signal: AbortSignal;
  readonly #monitor: QueueMonitor;
  /** When each election last had a candidate. */
  readonly #elections = new Map<string, number>();
  #reading: Reading | undefined;
  #isUp = false;
  #collecting: Promise<void> | undefined;
  #lastWarning: string | undefined;
  #following: string | undefined;

  constructor(context: Context, client: Client, signal: AbortSignal) {
    this.#context = context;
    this.#client = client;
    this.#signal = signal;
    this.#monitor = new QueueMonitor(client, { signal, now: () => client.clock.wall() });
  }

  /** Starts the first read, which can outlast a scrape in a large store. */
  start(): void {
    void this.#collect();
  }

  /**
   * Returns the metrics in Prometheus's text format. Never rejects.
   * @param waitMs how long to wait for a fresh reading.
   */
  async scrape(waitMs: number): Promise<string> {
    await waitAtMost(this.#client.clock, waitMs, this.#collect());
    return exporterMetrics(this.#isUp, this.#reading);
  }

  #collect(): Promise<void> {
    this.#collecting ??= this.#read()
      .catch((error: unknown) => {
        this.#isUp = false;
        this.#warn(`cannot read the store: ${messageOf(error)}`);
      })
      .finally(() => {
        this.#collecting = undefined;
      });
    return this.#collecting;
  }

  async #read(): Promise<void> {
    const { clock } = this.#client;
    this.#follow(await this.#ranges());
    let all = await this.#monitor.refresh();
    for (; all === undefined; all = await this.#monitor.refresh()) {
      this.#isUp = false;
      await pause(clock, scanPollMs, this.#signal);
      this.#signal.throwIfAborted();
    }
    const nowMs = clock.wall();
    for (const { name, kind } of all) if (kind === 'election') this.#elections.set(name, nowMs);
    for (const [name, seenAt] of this.#elections)
      if (nowMs - seenAt > electionMemoryMs) this.#elections.delete(name);
    const failingMs = this.#monitor.failingLeaders.durations(nowMs);
    this.#reading = { all, elections: [...this.#elections.keys()], failingMs, nowMs };
    this.#isUp = true;
    const unread = all.find((one) => one.type === 'unreadable');
    this.#warn(unread && `cannot read ${unread.name}: ${unread.error.message}`);
  }

  /** Logs the ranges, because jobs and locks outside them raise no alerts. */
  #follow(ranges: readonly WatchSelector[]): void {
    const text = describeRanges(ranges);
    // A closed stdout must not keep the metrics from being collected.
    if (text !== this.#following) print(this.#context.io, `following ${text}\n`).catch(() => {});
    this.#following = text;
    this.#monitor.follow(ranges);
  }

  /** Returns the keys that the user may read. This also proves that the store has a quorum. */
  async #ranges(): Promise<readonly WatchSelector[]> {
    const everything = { prefix: '' };
    try {
      for await (const _ of this.#client.scan(everything, { keysOnly: true, limit: 1 })) break;
      return [everything];
    } catch (error) {
      if (!(error instanceof DeniedError)) throw error;
      const ranges = await readableRanges(this.#context, this.#client);
      if (ranges.length === 0) throw error;
      return ranges;
    }
  }

  /** Prints a warning, unless the previous read had the same one. */
  #warn(text: string | undefined): void {
    if (text !== undefined && text !== this.#lastWarning && !this.#signal.aborted)
      warn(this.#context.io, printableText(text));
    this.#lastWarning = text;
  }
}
