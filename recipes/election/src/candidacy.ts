import {
  type Bytes,
  type Client,
  ClosedError,
  type Codec,
  codecs,
  DecodeError,
  type LeaseOptions,
} from '@lockstep/client';
import { invalid, messageOf } from '@lockstep/client/internal';
import { measuredWait, type QueueEntry, WaitDeadline } from '@lockstep/locks/internal';
import { type Pace, waitUntilElected } from './campaign.ts';
import type { ElectionKeys } from './keys.ts';
import { type AcquireSession, leaseOptionsIn } from './session-handle.ts';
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

/** How a campaign is conducted. */
export interface CampaignMethod {
  readonly openSession: AcquireSession;
  /** See `WaitEnds.outlastsClosing`. */
  readonly outlastsClosing?: boolean;
  /** Called once the candidate is known to be waiting behind another. */
  readonly onBlocked?: () => void;
  readonly pace?: Pace;
}

/** One candidate in an election, which has at most one campaign or term at a time. */
export class Candidacy<Value> {
  readonly client: Client;
  readonly name: string;
  readonly codec: Codec<Value>;
  readonly #keys: ElectionKeys;
  readonly #options: ElectionOptions<Value>;
  #term: Term<Value> | undefined;
  #isCampaigning = false;
  #isRunning = false;

  constructor(client: Client, keys: ElectionKeys, options: ElectionOptions<Value>) {
    this.client = client;
    this.name = keys.name;
    this.#keys = keys;
    this.#options = options;
    // The cast is safe, because Election requires a codec for values that are not strings.
    this.codec = options.codec ?? (codecs.text as unknown as Codec<Value>);
  }

  get isLeader(): boolean {
    return this.#term !== undefined && this.#term.remainingMs() > 0;
  }

  /** Runs a campaign loop. @throws InvalidError if one is already running. */
  async runExclusively(loop: () => Promise<void>): Promise<void> {
    if (this.#isRunning)
      throw invalid(`run() is already active for the election ${JSON.stringify(this.name)}`);
    this.#isRunning = true;
    try {
      await loop();
    } finally {
      this.#isRunning = false;
    }
  }

  /** For errors, see `Election.campaign`. */
  async campaign(options: CampaignOptions, method: CampaignMethod): Promise<Term<Value>> {
    const { client, name } = this;
    if (this.#isCampaigning || this.isLeader) {
      throw invalid(
        `this candidate is already ${this.isLeader ? 'the leader of' : 'campaigning in'} the election ${JSON.stringify(name)}; resign first, or create another Election`,
      );
    }
    const value = this.#encodeOwnValue();
    // A lost term is still renewed, so this campaign would wait behind it.
    if (this.#term?.endedBy === 'loss') void this.#term.resign();
    this.#isCampaigning = true;
    try {
      const details = { client, signal: options.signal, kind: this.#keys.kind, name };
      this.#term = await measuredWait(details, () => this.#waitForTerm(value, options, method));
      return this.#term;
    } finally {
      this.#isCampaigning = false;
    }
  }

  async #waitForTerm(
    value: Bytes,
    { signal, timeoutMs, onQueued }: CampaignOptions,
    { openSession, outlastsClosing, onBlocked, pace = (step) => step() }: CampaignMethod,
  ): Promise<Term<Value>> {
    const { identity = '', metadata = {}, priority = 0, replaceOwn = false } = this.#options;
    const { clock } = this.client;
    signal?.throwIfAborted();
    const began = clock.now();
    const lease = leaseOptionsIn(this.#options);
    const sessionHandle = await openSession(this.client, lease, { signal, timeoutMs });
    const { session } = sessionHandle;
    const spent = clock.now() - began;
    const deadline = new WaitDeadline(session, {
      signal,
      timeoutMs: timeoutMs === undefined ? undefined : Math.max(1, Math.ceil(timeoutMs - spent)),
      what: `leadership of ${JSON.stringify(this.name)}`,
      lockName: this.name,
      outlastsClosing,
    });
    let last: QueueEntry | undefined;
    const entered = (entry: QueueEntry): void => {
      last = entry;
      deadline.queued();
    };
    try {
      const waiting = { signal: deadline.signal, onQueued, onBlocked, entered, pace };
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
      encoded = this.codec.encode(value);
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
