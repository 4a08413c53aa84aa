import {
  type CallOptions,
  type Client,
  ClosedError,
  type Codec,
  compare,
  op,
  Space,
} from '@lockstep/client';
import {
  checkedCall,
  checkedClient,
  checkedOptions,
  checkedValues,
  invalid,
  leaseOptionRules,
  type OptionRules,
  optionRule as rule,
} from '@lockstep/client/internal';
import { holderRules, type QueueKind } from '@lockstep/locks/internal';
import { type CampaignOptions, Candidacy, type ElectionOptions } from './candidacy.ts';
import {
  type Candidate,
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
import { followLeader } from './follow-leader.ts';
import { ElectionKeys } from './keys.ts';
import { LatestValue } from './latest-value.ts';
import { Leader } from './leader.ts';
import { type LeaderWork, type RunOptions, termRules } from './leader-loop.ts';
import { type LeaderCallbacks, leadElection } from './leader-task.ts';
import { openOwnSession } from './session-handle.ts';
import type { Term } from './term.ts';

/** Requires a codec for values that are not strings. */
type CodecOption<Value> = string extends Value ? unknown : { readonly codec: Codec<Value> };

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
const runRules: OptionRules<RunOptions> = { ...termRules, restartOnError: rule.flag };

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
  readonly #space: Space<Value>;
  readonly #candidacy: Candidacy<Value>;

  /**
   * @param kind for internal use. Elections of different kinds can have the same name.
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
    this.#candidacy = new Candidacy(client, this.#keys, given);
    this.#space = new Space(client, this.#keys.candidates, this.#candidacy.codec);
  }

  /** @internal */
  static candidacyOf<Value>(election: Election<Value>): Candidacy<Value> {
    return election.#candidacy;
  }

  /** True while this candidate is the leader. */
  get isLeader(): boolean {
    return this.#candidacy.isLeader;
  }

  /**
   * Waits until this candidate is elected. Each campaign has its own lease, which is revoked when
   * the term ends. If the call fails, the candidate leaves the queue. It first resigns a lost term,
   * so call it only after that term's work has finished.
   * @throws DeadlineError after `timeoutMs`.
   * @throws LeaseLostError if the lease expires.
   * @throws LockLostError if the candidate's key is deleted.
   * @throws InvalidError if this candidate is already the leader or already campaigning.
   * @throws the signal's reason, or any write error.
   */
  async campaign(options: CampaignOptions = {}): Promise<Term<Value>> {
    const checked = checkedOptions('election.campaign()', options, campaignRules);
    return this.#candidacy.campaign(checked, {
      openSession: openOwnSession,
      outlastsClosing: true,
    });
  }

  /**
   * Campaigns, and runs the task once elected. If the term is lost, `run` waits for the task to
   * finish and then campaigns again. Failed campaigns are retried with backoff.
   *
   * When the task returns, `run` resigns and resolves. When the task throws, `run` resigns and
   * rejects with that error, unless `restartOnError` is set or the error is a store outage, in
   * which case it campaigns again. After `resign` or `transferTo`, or when the client is closing,
   * `run` resolves once the task has finished.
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
    const functions = typeof task === 'function' ? [task] : [task?.onElected, task?.onEnded];
    if (functions.some((one) => typeof one !== 'function'))
      throw invalid('the task must be a function or { onElected, onEnded }, with both functions');
    if (options.restartOnError && options.restart === 'never')
      throw invalid("restartOnError and restart: 'never' cannot be used together");
    await leadElection(this.#candidacy, task, options);
  }

  /** Returns the leader, or undefined if there is none. */
  async leader(call: CallOptions = {}): Promise<Leader<Value> | undefined> {
    checkedCall('election.leader()', call);
    for (;;) {
      const first = await this.#readFirstCandidate(call);
      if (first === undefined) return undefined;
      // New candidates are added at the end of the queue, so this candidate is the first while its
      // key exists.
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
    checkedCall('election.candidates()', call);
    const { candidates } = await readCandidates(this.#client, this.#keys, call);
    return candidates.map((candidate, at) => publicCandidate(candidate, at === 0));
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
