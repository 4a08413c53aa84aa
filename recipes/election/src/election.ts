import {
  type Bytes,
  type CallOptions,
  type Client,
  ClosedError,
  type Codec,
  codecs,
  compare,
  DecodeError,
  type KeyValue,
  type LeaseOptions,
  op,
  Space,
  type WatchEvent,
} from '@lockstep/client';
import {
  checkedClient,
  checkedOptions,
  checkedValues,
  follow,
  invalid,
  leaseOptionRules,
  messageOf,
  type OptionRules,
  optionRule as rule,
} from '@lockstep/client/internal';
import {
  holderRules,
  measuredWait,
  type QueueEntry,
  type QueueKind,
  WaitDeadline,
  type WaitEnds,
  workUnder,
} from '@lockstep/locks/internal';
import { waitUntilElected } from './campaign.ts';
import {
  type Candidate,
  type CandidateRecord,
  type ElectionCandidate,
  isInOffice,
  publicCandidate,
  recordIn,
} from './candidate.ts';
import {
  candidateIn,
  type ElectionState,
  electionStateOf,
  readCandidates,
} from './candidate-queue.ts';
import { ElectionKeys } from './keys.ts';
import { LatestValue } from './latest-value.ts';
import { Leader } from './leader.ts';
import {
  type LeaderCallbacks,
  type LeaderWork,
  type RunOptions,
  runTerms,
  taskOf,
  tracedWork,
} from './leader-loop.ts';
import { joinSharedSession, leaseOptionsIn, openOwnSession } from './session-handle.ts';
import { Term } from './term.ts';

/** The lease options apply to the session that each campaign opens. */
export interface ElectionOptions<Value> extends LeaseOptions {
  /** Published while this candidate is the leader, such as its address. Default: `identity`. */
  readonly value?: Value | undefined;
  /** Encodes and decodes values. Default: UTF-8 strings. */
  readonly codec?: Codec<Value> | undefined;
  /**
   * A name for this candidate, such as its hostname or pod name. Used by `candidates()` and
   * `transferTo`.
   */
  readonly identity?: string | undefined;
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  /**
   * When there is no leader, the candidate with the highest priority is elected. A current leader
   * is never preempted. Must be an integer. Default: 0.
   *
   * `lockstep inspect` lists the queue without regard to priority. `etcdctl elect` takes part in
   * the same election but does not support priorities.
   */
  readonly priority?: number | undefined;
  /**
   * Removes other candidates with the same identity, including the leader, before campaigning, so a
   * process that restarts after a crash doesn't have to wait for its old lease to expire. The
   * identity must be unique, because two running processes that share one depose each other.
   * Default: false.
   */
  readonly replaceOwn?: boolean | undefined;
}

/** Requires a codec for values that are not strings. */
type CodecOption<Value> = string extends Value ? unknown : { readonly codec: Codec<Value> };

export interface CampaignOptions {
  /** Aborts the campaign. */
  readonly signal?: AbortSignal | undefined;
  /** The maximum time to wait, in milliseconds. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /**
   * Called with the number of candidates ahead when the wait starts, and again whenever the
   * candidate directly ahead leaves.
   */
  readonly onQueued?: ((position: number) => void) | undefined;
}

export const candidateRules: OptionRules<Omit<ElectionOptions<unknown>, 'value' | 'codec'>> = {
  ...leaseOptionRules,
  ...holderRules,
  priority: rule.number('an integer', Number.isSafeInteger),
};
const electionRules: OptionRules<ElectionOptions<unknown>> = {
  ...candidateRules,
  value: true,
  codec: true,
};
const campaignRules: OptionRules<CampaignOptions> = {
  signal: rule.signal,
  timeoutMs: rule.orText(rule.ms),
  onQueued: rule.function,
};
export const jobRunRules: OptionRules<Omit<RunOptions, 'restartOnError'>> = {
  signal: rule.signal,
  restart: rule.oneOf('always', 'never'),
  onError: rule.function,
};
const runRules: OptionRules<RunOptions> = { ...jobRunRules, restartOnError: rule.flag };

/**
 * Leader election: elects one leader at a time from any number of candidates, and lets any client
 * observe the leader.
 *
 * An election cannot stop a leader that ignores `lost` or was paused for longer than its lease. To
 * protect a resource from such a leader, write with `term.txn()` or send `term.token` as a fencing
 * token.
 * @example
 * import { Client, Election } from 'lockstep';
 *
 * const client = Client.fromEnv();
 * const term = await new Election(client, 'scheduler').campaign();
 * console.log(`leading with fencing token ${term.token}`);
 * await term.resign();
 */
export class Election<Value = string> {
  readonly name: string;
  readonly #client: Client;
  readonly #keys: ElectionKeys;
  readonly #options: ElectionOptions<Value>;
  readonly #space: Space<Value>;
  readonly #codec: Codec<Value>;
  #term: Term<Value> | undefined;
  #isCampaigning = false;
  #isRunning = false;

  /**
   * @param kind for internal use. It keeps an election and a {@link PeriodicJob} with the same name
   * independent.
   * @throws InvalidError if the name or an option is invalid.
   */
  constructor(
    client: Client,
    name: string,
    options?: ElectionOptions<Value> & CodecOption<Value>,
    kind: QueueKind = 'election',
  ) {
    const given: ElectionOptions<Value> = checkedOptions(
      'new Election()',
      options ?? {},
      electionRules,
    );
    this.#client = checkedClient('new Election()', client);
    this.#keys = new ElectionKeys(name, kind);
    this.name = name;
    if (given.replaceOwn === true && !given.identity)
      throw invalid('replaceOwn requires an identity');
    this.#options = given;
    // The cast is safe, because CodecOption requires a codec for values that are not strings.
    this.#codec = given.codec ?? (codecs.text as unknown as Codec<Value>);
    this.#space = new Space(client, this.#keys.candidates, this.#codec);
  }

  /** True while this candidate is the leader. */
  get isLeader(): boolean {
    return this.#term !== undefined && this.#term.remainingMs() > 0;
  }

  /**
   * Waits until this candidate is elected. Each campaign has its own lease, which is revoked when
   * the term ends. If the call fails, the candidate leaves the queue.
   * @throws DeadlineError after `timeoutMs`.
   * @throws LeaseLostError if the lease expires.
   * @throws LockLostError if the candidate's key is deleted.
   * @throws InvalidError if this candidate is already the leader or already campaigning.
   * @throws the signal's reason, or any write error.
   */
  async campaign(options: CampaignOptions = {}): Promise<Term<Value>> {
    return this.#campaign(checkedOptions('election.campaign()', options, campaignRules), {
      outlastsClosing: true,
    });
  }

  async #campaign(
    options: CampaignOptions,
    ends: Pick<WaitEnds, 'outlastsClosing'>,
  ): Promise<Term<Value>> {
    if (this.#isCampaigning || this.isLeader) {
      throw invalid(
        `this candidate is already ${this.isLeader ? 'the leader of' : 'campaigning in'} the election ${JSON.stringify(this.name)}; resign first, or create another Election`,
      );
    }
    const value = this.#encodeOwnValue();
    this.#isCampaigning = true;
    try {
      const { name } = this;
      const details = { client: this.#client, signal: options.signal, kind: this.#keys.kind, name };
      this.#term = await measuredWait(details, () => this.#waitForTerm(value, options, ends));
      return this.#term;
    } finally {
      this.#isCampaigning = false;
    }
  }

  async #waitForTerm(
    value: Bytes,
    { signal, timeoutMs, onQueued }: CampaignOptions,
    ends: Pick<WaitEnds, 'outlastsClosing'>,
  ): Promise<Term<Value>> {
    const { identity = '', metadata = {}, priority = 0, replaceOwn = false } = this.#options;
    const { clock } = this.#client;
    signal?.throwIfAborted();
    const began = clock.now();
    const lease = leaseOptionsIn(this.#options);
    const open = this.#keys.kind === 'job' ? joinSharedSession : openOwnSession;
    const sessionHandle = await open(this.#client, lease, { signal, timeoutMs });
    const { session } = sessionHandle;
    const spent = clock.now() - began;
    const deadline = new WaitDeadline(session, {
      signal,
      timeoutMs: timeoutMs === undefined ? undefined : Math.max(1, Math.ceil(timeoutMs - spent)),
      what: `leadership of ${JSON.stringify(this.name)}`,
      ...ends,
    });
    let last: QueueEntry | undefined;
    const entered = (entry: QueueEntry): void => {
      last = entry;
      deadline.queued();
    };
    try {
      const waiting = { signal: deadline.signal, onQueued, entered };
      const proposal = { value, identity, metadata, priority, replaceOwn };
      const entry = await waitUntilElected(session, this.#keys, proposal, waiting);
      session.assertValid();
      deadline.signal.throwIfAborted();
      if (deadline.isTooLate) throw new ClosedError();
      const encode = (next: Value): Bytes => this.#encode(next);
      return new Term({ sessionHandle, entry, keys: this.#keys, encode });
    } catch (error) {
      sessionHandle.end(last).catch(() => {});
      throw error;
    } finally {
      deadline.stop();
    }
  }

  /**
   * Campaigns, and runs the task once elected. If the term is lost, `run` waits for the task to
   * finish and then campaigns again. Failed campaigns are retried with backoff.
   *
   * When the task returns, `run` resigns and resolves. When the task throws, `run` resigns and
   * rejects with that error, unless `restartOnError` is set or the error is a store outage, in which
   * case it campaigns again. After `resign` or `transferTo`, or when the client is closing, `run`
   * resolves once the task has finished.
   * @throws any error from the task, unless `restartOnError` is set.
   * @throws InvalidError if `run` is already active.
   * @throws ClosedError if the client is already closed.
   * @throws DeniedError if a permission is missing at the start, or stays missing for 30 seconds.
   */
  async run(
    task: LeaderWork<Value> | LeaderCallbacks<Value>,
    given: RunOptions = {},
  ): Promise<void> {
    const options = checkedOptions('election.run()', given, runRules);
    if (typeof task !== 'function' && typeof task?.onElected !== 'function') {
      throw invalid('the task must be a function or { onElected, onEnded }');
    }
    if (options.restartOnError && options.restart === 'never')
      throw invalid("restartOnError and restart: 'never' cannot be used together");
    if (this.#isRunning)
      throw invalid(`run() is already active for the election ${JSON.stringify(this.name)}`);
    this.#isRunning = true;
    try {
      const work = typeof task === 'function' ? task : taskOf(task);
      const campaign = (call: CampaignOptions): Promise<Term<Value>> => this.#campaign(call, {});
      // Label and trace the term only for plain elections. A job does that for each run instead.
      const isJob = this.#keys.kind === 'job';
      const workName = isJob ? undefined : workUnder([this.name]);
      const lead = isJob ? work : tracedWork(this.name, work);
      await runTerms(this.#client, { campaign, workName }, lead, options);
    } finally {
      this.#isRunning = false;
    }
  }

  /** Returns the leader, or undefined if there is none. */
  async leader(call: CallOptions = {}): Promise<Leader<Value> | undefined> {
    for (;;) {
      const first = await this.#readFirstCandidate(call);
      if (first === undefined) return undefined;
      // New candidates are added at the end of the queue, so this candidate is the first while its key exists.
      const reply = await this.#client
        .txn()
        .if(compare.createRevision(first.kv.keyBytes, '=', first.kv.createRevision))
        .do(op.get(first.kv.keyBytes), op.get(this.#keys.record(first.id)))
        .commit(call);
      if (!reply.succeeded) continue;
      const [{ kv = first.kv }, { kv: record }] = reply.results;
      const { id } = first;
      const candidate = { id, kv, record: record === undefined ? undefined : recordIn(record) };
      return isInOffice(candidate) ? new Leader(candidate, this.#space) : undefined;
    }
  }

  /** Returns the first candidate in the queue, perhaps without its record. */
  async #readFirstCandidate(call: CallOptions): Promise<Candidate | undefined> {
    const byAge = { sortTarget: 'create', sortOrder: 'ascend', ...call } as const;
    const {
      kvs: [oldest],
      more,
    } = await this.#client.range({ prefix: this.#keys.candidates }, { ...byAge, limit: 1 });
    const first = oldest && candidateIn(this.#keys, oldest, () => undefined);
    // The oldest key is usually a candidate. If it isn't, fall back to reading the whole queue.
    if (first !== undefined || !more) return first;
    return (await readCandidates(this.#client, this.#keys, call)).candidates[0];
  }

  /**
   * Yields the current leader and then each new leader or value, or undefined when there is no
   * leader. Resumes after reconnects and compactions, and ends when the client is closed. A slow
   * consumer sees only the latest state and may miss short terms.
   * @throws ClosedError if the client is already closed.
   * @throws the signal's reason.
   */
  async *observe(
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncGenerator<Leader<Value> | undefined, void, undefined> {
    this.#client.closing.throwIfAborted();
    checkedValues('election.observe()', options, campaignRules);
    const latest = new LatestValue<Leader<Value> | undefined>(Leader.isSame);
    const over = new AbortController();
    const end = (): void => over.abort(options?.signal?.reason);
    if (options?.signal?.aborted === true) end();
    options?.signal?.addEventListener('abort', end, { once: true });
    const following = followLeader(
      this.#client,
      this.#keys,
      (found) => latest.set(found === undefined ? undefined : new Leader(found, this.#space)),
      over.signal,
    ).then(
      () => latest.fail(new ClosedError()),
      (error: unknown) => latest.fail(error),
    );
    try {
      for (;;) yield await latest.take();
    } catch (error) {
      if (!(error instanceof ClosedError)) throw error;
    } finally {
      options?.signal?.removeEventListener('abort', end);
      over.abort();
      await following;
    }
  }

  /** Returns the leader and the waiting candidates, in queue order. */
  async candidates(call: CallOptions = {}): Promise<readonly ElectionCandidate[]> {
    const { candidates } = await readCandidates(this.#client, this.#keys, call);
    return candidates.map((candidate, at) => publicCandidate(candidate, at === 0));
  }

  #encodeOwnValue(): Bytes {
    const { value, identity = '', codec } = this.#options;
    if (value !== undefined) return this.#encode(value);
    if (codec === undefined) return identity;
    throw invalid('the codec option requires the value option');
  }

  #encode(value: Value): Bytes {
    const key = this.#keys.candidates;
    const fault = (cause: unknown): DecodeError => {
      const why = messageOf(cause);
      const what = `cannot encode the value for the election ${JSON.stringify(this.name)}`;
      return new DecodeError(`${what}: ${why}`, { key, cause });
    };
    // Validate the result, because JavaScript callers can pass any value or codec.
    let encoded: unknown;
    try {
      encoded = this.#codec.encode(value);
    } catch (cause) {
      throw fault(cause);
    }
    if (typeof encoded === 'string' || encoded instanceof Uint8Array) return encoded;
    throw fault(
      new TypeError(
        `expected a string but got ${typeof value}; set the codec option to use other types`,
      ),
    );
  }
}

/**
 * Returns an election's leader and waiting candidates. If the election has no candidates, returns
 * those of the periodic job with the same name.
 * @throws InvalidError, or any read error.
 */
export async function inspectElection(client: Client, name: string): Promise<ElectionState> {
  checkedClient('inspectElection()', client);
  const election = await readCandidates(client, new ElectionKeys(name));
  return electionStateOf(
    election.candidates.length > 0
      ? election
      : await readCandidates(client, new ElectionKeys(name, 'job')),
  );
}

/**
 * Watches an election until the signal aborts. Calls `report` with the leader, or undefined, whenever it may have changed.
 * @throws the signal's reason; ClosedError if the client is closed.
 */
async function followLeader(
  client: Client,
  keys: ElectionKeys,
  report: (leader: Candidate | undefined) => void,
  signal: AbortSignal,
): Promise<void> {
  const ranges = [{ prefix: keys.candidates }, { prefix: keys.records }];
  let queue = new ElectionQueue(keys);
  for await (const { events, isFirst } of follow(client, ranges, { signal })) {
    if (isFirst) queue = new ElectionQueue(keys);
    for (const event of events) queue.apply(event);
    if (isFirst || events.length > 0) report(queue.leader);
  }
}

class ElectionQueue {
  readonly #keys: ElectionKeys;
  readonly #candidates = new Map<string, KeyValue>();
  readonly #records = new Map<string, CandidateRecord>();

  constructor(keys: ElectionKeys) {
    this.#keys = keys;
  }

  apply({ type, kv }: WatchEvent): void {
    const candidate = this.#keys.candidateOf(kv);
    if (candidate !== undefined) {
      if (type === 'put') this.#candidates.set(candidate, kv);
      else this.#candidates.delete(candidate);
    }
    const record = this.#keys.recordOf(kv);
    if (record !== undefined) {
      if (type === 'put') this.#records.set(record, recordIn(kv));
      else this.#records.delete(record);
    }
  }

  get leader(): Candidate | undefined {
    let first: KeyValue | undefined;
    for (const kv of this.#candidates.values()) {
      if (first === undefined || kv.createRevision < first.createRevision) first = kv;
    }
    if (first === undefined) return undefined;
    const candidate = candidateIn(this.#keys, first, (id) => this.#records.get(id));
    return candidate !== undefined && isInOffice(candidate) ? candidate : undefined;
  }
}
