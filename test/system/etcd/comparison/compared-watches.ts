import { errorTable } from '@lockstep/client/internal/protocol';
import type { createOf } from '../../../../server/test/support/store-requests/messages.ts';
import { type AllowList, lostDeleteRow, negativeStartRow } from './allowed.ts';
import type { ComparedApi, Outcome } from './compared-api.ts';
import { compareOutcomes, compareStreams, type Difference, isAlike } from './difference.ts';
import { type MessageGenerator, type Planned, streamsMax } from './generator.ts';
import { field, isObject, type Json } from './json.ts';
import type { Reach } from './reach.ts';
import type { RpcRequest, WatchMessage } from './rpc-request.ts';
import type { WatchStream } from './watch-stream.ts';

/** etcd is first, because the next requests depend on its responses. */
export type Pair = readonly [etcd: ComparedApi, lockstep: ComparedApi];

const responseTimeoutMs = 15_000;
/** The wait after a request that has no response. The next comparison finds a late response. */
const silenceMs = 30;
/** etcd sends a delete at the compacted revision within this time or not at all. */
const lostDeleteMs = 500;
const done: Outcome = { code: 0, message: '', answers: [] };
const refused: Outcome = { code: 3, message: '', answers: [] };

interface OpenWatch {
  readonly stream: number;
  readonly id: bigint;
  readonly hasProgress: boolean;
  readonly start: number;
}

export class ComparedWatches {
  readonly #servers: Pair;
  readonly #generator: MessageGenerator;
  readonly #reach: Reach;
  readonly #allowed: AllowList;
  /** By the number that the generator gives each watch. */
  readonly #open = new Map<number, OpenWatch>();
  /** Streams with a watch that was canceled by a compaction. */
  readonly #compacted = new Set<number>();

  constructor(
    servers: Pair,
    generator: MessageGenerator,
    { reach, allowed }: { readonly reach: Reach; readonly allowed: AllowList },
  ) {
    this.#servers = servers;
    this.#generator = generator;
    this.#reach = reach;
    this.#allowed = allowed;
  }

  readonly find = (watch: number): OpenWatch | undefined => this.#open.get(watch);

  send(message: WatchMessage): void {
    for (const server of this.#servers) server.stream(message.stream).send(message.request);
  }

  async create(
    planned: Planned,
    message: WatchMessage,
    { startRevision = 0n, progressNotify = false }: ReturnType<typeof createOf>,
  ): Promise<readonly Difference[]> {
    const start = Number(startRevision);
    if (start < 0) return this.#createBeforeAll(message);
    const [etcd, lockstep] = this.#streams(message.stream);
    const [created, otherCreated, canceled] = [etcd.created, lockstep.created, etcd.canceled];
    this.send(message);
    await Promise.all([
      etcd.until(() => etcd.created > created, responseTimeoutMs),
      lockstep.until(() => lockstep.created > otherCreated, responseTimeoutMs),
    ]);
    const answer = etcd.lastCreated;
    const isRefused = field(answer, 'canceled') === true;
    const isLate = !isRefused && start !== 0 && start < this.#generator.compacted;
    const isCanceled = (): boolean => etcd.canceled > canceled;
    if (isLate) {
      this.#compacted.add(message.stream);
      await etcd.until(isCanceled, responseTimeoutMs);
    }
    // etcd sends past events only at its next check of the watches that are behind.
    if (!isRefused && start !== 0) await this.#caughtUp();
    const id = String(field(answer, 'watchId') ?? '0');
    if (start === this.#generator.compacted) {
      await this.#forgetLostDeletes(message.stream, id, start);
    }
    await this.#alike(message.stream);
    const isOpen = !isRefused && !isCanceled();
    this.#reach.created(message, isRefused ? 'refused' : isOpen ? 'open' : 'too late');
    this.#generator.learn(planned, isOpen ? done : refused);
    const { from } = planned;
    if (isOpen && from?.kind === 'watch') {
      this.#open.set(from.watch, {
        stream: message.stream,
        id: BigInt(id),
        hasProgress: progressNotify,
        start,
      });
    }
    return this.#compare(message, message.stream);
  }

  /**
   * etcd 3.4 may not send deletes at the compacted revision. If so, removes them from Lockstep's
   * log.
   */
  async #forgetLostDeletes(number: number, id: string, revision: number): Promise<void> {
    if (await this.#alike(number, lostDeleteMs)) return;
    const [, lockstep] = this.#streams(number);
    if (lockstep.forgetDeletes(id, revision)) this.#allowed.count(lostDeleteRow);
  }

  /**
   * Sends a watch with a negative start revision to Lockstep only: etcd 3.4 assigns an id to it,
   * etcd 3.6 does not.
   */
  async #createBeforeAll(message: WatchMessage): Promise<readonly Difference[]> {
    const [, server] = this.#servers;
    if (server.name === 'etcd') return [];
    this.#allowed.count(negativeStartRow);
    const stream = server.stream(message.stream);
    const { created } = stream;
    stream.send(message.request);
    await stream.until(() => stream.created > created, responseTimeoutMs);
    const expected = {
      header: { clusterId: '*', memberId: '*', revision: '*', raftTerm: '*' },
      watchId: '-1',
      created: true,
      canceled: true,
      cancelReason: errorTable.compacted.text,
    };
    const answer = withoutRevision(stream.forgetRefused());
    return compareOutcomes(
      message,
      { code: 0, message: '', answers: [expected] },
      { code: 0, message: '', answers: [answer] },
      this.#generator.compacted,
    );
  }

  async cancel(
    planned: Planned,
    message: WatchMessage,
    id: bigint,
  ): Promise<readonly Difference[]> {
    const found = await this.settle();
    if (found.length > 0) return found;
    const [etcd] = this.#streams(message.stream);
    const { canceled } = etcd;
    const entry = [...this.#open].find(
      ([, watch]) => watch.stream === message.stream && watch.id === id,
    );
    this.send(message);
    const waitMs = entry === undefined ? silenceMs : responseTimeoutMs;
    await etcd.until(() => etcd.canceled > canceled, waitMs);
    await this.#alike(message.stream);
    this.#reach.count(`watch: cancel of ${entry === undefined ? 'no watch' : 'a watch'}`);
    if (entry !== undefined) this.#open.delete(entry[0]);
    this.#generator.learn(planned, done);
    return this.#compare(message, message.stream);
  }

  /**
   * Waits until no watch is behind, because a compaction would cancel such a watch. In etcd a new
   * watch is behind for up to 100 ms, even without past events.
   */
  async beforeCompaction(): Promise<readonly Difference[]> {
    const found = await this.settle();
    if (found.length === 0) await this.#caughtUp();
    return found;
  }

  /** Waits until both servers have sent all events, and returns the differences. */
  async settle(): Promise<readonly Difference[]> {
    const found: Difference[] = [];
    for (let number = 0; number < streamsMax; number++) found.push(...(await this.#settle(number)));
    return found;
  }

  async #settle(number: number): Promise<readonly Difference[]> {
    const { revision } = this.#generator;
    const message: WatchMessage = {
      kind: 'watch',
      stream: number,
      request: { requestUnion: { case: 'progressRequest', value: {} } },
    };
    const [etcd, lockstep] = this.#streams(number);
    // The progress request is sent last, because etcd 3.4 answers it immediately, even if watches
    // are behind.
    const watches = [...this.#open.values()].filter(({ stream }) => stream === number);
    const notified = watches.filter(({ hasProgress }) => hasProgress);
    const isComplete = (): boolean =>
      notified.every(({ id }) => (etcd.complete.get(String(id)) ?? 0) >= revision);
    await etcd.until(isComplete, responseTimeoutMs);
    await this.#alike(number);
    // Only older versions of etcd respond without a watch, while a watch starts in the future, and
    // after a watch was canceled by a compaction.
    const isLate = this.#compacted.has(number);
    if (isLate || watches.length === 0 || watches.some(({ start }) => start > revision)) {
      await this.#caughtUp();
      await this.#alike(number);
      return this.#compare(message, number);
    }
    const before = [etcd.progressed, lockstep.progressed];
    this.send(message);
    await Promise.all(
      [etcd, lockstep].map((stream, at) =>
        stream.until(() => stream.progressed > (before[at] ?? 0), responseTimeoutMs),
      ),
    );
    await this.#alike(number);
    return this.#compare(message, number);
  }

  countEvents(): void {
    for (let number = 0; number < streamsMax; number++) {
      this.#reach.stream(this.#servers[0].stream(number));
    }
  }

  #streams(number: number): readonly [etcd: WatchStream, lockstep: WatchStream] {
    const [etcd, lockstep] = this.#servers;
    return [etcd.stream(number), lockstep.stream(number)];
  }

  async #caughtUp(): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.caughtUp()));
  }

  /** Returns whether the logs of both streams become equal within the time limit. */
  async #alike(number: number, withinMs = responseTimeoutMs): Promise<boolean> {
    const [etcd, lockstep] = this.#streams(number);
    const alike = (): boolean => isAlike(etcd, lockstep);
    return Promise.race([etcd.until(alike, withinMs), lockstep.until(alike, withinMs)]);
  }

  #compare(request: RpcRequest, number: number): Difference[] {
    return compareStreams(request, ...this.#streams(number), this.#generator.compacted);
  }
}

/** The expected response is a constant and has no revision. */
function withoutRevision(answer: Json): Json {
  const header = field(answer, 'header');
  if (!isObject(answer) || !isObject(header)) return answer;
  return { ...answer, header: { ...header, revision: '*' } };
}
