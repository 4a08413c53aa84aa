import { type CallOptions, type Client, compare, op, type Session } from '@lockstep/client';
import {
  checkedClient,
  checkedOptions,
  type OptionRules,
  optionRule as rule,
} from '@lockstep/client/internal';
import { type SnapshotOptions, watchSnapshots } from './key-snapshots.ts';
import { checkedName } from './validation.ts';
import { type WaitOptions, withTimeout } from './wait-timeout.ts';

export interface CloseBarrierOptions extends CallOptions {
  /** A name for {@link Barrier.inspect} to return, such as a hostname or deployment. */
  readonly identity?: string | undefined;
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  /**
   * Opens the barrier when this session ends, so a crashed process doesn't block the others. If the
   * session has already been lost, its replacement is used. Without a session, the barrier stays
   * closed until {@link Barrier.open} is called.
   */
  readonly session?: Session | undefined;
}

const closeRules: OptionRules<CloseBarrierOptions> = {
  identity: rule.text,
  metadata: rule.object,
  session: rule.object,
  timeoutMs: rule.ms,
  signal: rule.signal,
};

export interface BarrierState {
  /** The `identity` passed to {@link Barrier.close}, or empty if another program wrote the key. */
  readonly identity: string;
  readonly metadata: Readonly<Record<string, string>>;
  /** The revision at which the barrier was closed. */
  readonly revision: number;
  /** The session's lease, or "0" if there is none. */
  readonly lease: string;
}

/**
 * A named barrier that starts out open. {@link wait} blocks while the barrier is closed, although
 * it may have closed again by the time the call returns. The barrier is closed as long as a key
 * with its name exists, so `lockstep del NAME` opens it.
 */
export class Barrier {
  readonly name: string;
  readonly #client: Client;

  /** @throws InvalidError if the name is invalid. */
  constructor(client: Client, name: string) {
    this.#client = checkedClient('new Barrier()', client);
    this.name = checkedName(name);
  }

  /**
   * Closes the barrier. If it is already closed, returns false and changes nothing.
   * @throws ClosedError if the session was closed, or any session or write error.
   */
  async close(options: CloseBarrierOptions = {}): Promise<boolean> {
    const {
      identity = '',
      metadata = {},
      session: given,
      ...call
    } = checkedOptions('barrier.close()', options, closeRules);
    const session = await given?.current();
    const reply = await this.#client
      .txn()
      .if(compare.missing(this.name))
      .do(op.put(this.name, JSON.stringify({ identity, metadata }), { lease: session?.leaseId }))
      .commit(call);
    return reply.succeeded;
  }

  /**
   * Opens the barrier. Any client can do this.
   * @returns false if it was already open.
   */
  async open(options: CallOptions = {}): Promise<boolean> {
    const { deleted } = await this.#client.delete(this.name, options);
    return deleted > 0;
  }

  /** Returns undefined if the barrier is open. */
  async inspect(options: CallOptions = {}): Promise<BarrierState | undefined> {
    const kv = await this.#client.get(this.name, options);
    if (kv === undefined) return undefined;
    const { createRevision: revision, lease } = kv;
    const { identity, metadata } = parseValue(new TextDecoder().decode(kv.valueBytes));
    return { identity, metadata, revision, lease };
  }

  /**
   * Resolves as soon as the barrier is open, or has been open at any point during the call.
   * @throws DeadlineError after `timeoutMs`, the signal's reason, or any read error.
   */
  async wait(options: WaitOptions = {}): Promise<void> {
    const message = `the barrier ${JSON.stringify(this.name)} was not opened`;
    const late = { message, waitedFor: 'others' } as const;
    await withTimeout(this.#client, options, late, (signal, timeoutMs) =>
      this.#waitUntilOpen({ signal, timeoutMs }),
    );
  }

  async #waitUntilOpen(call: SnapshotOptions): Promise<void> {
    let closedAt: number | undefined;
    for await (const { kvs } of watchSnapshots(this.#client, [this.name], call)) {
      const kv = kvs.get(this.name);
      closedAt ??= kv?.createRevision;
      // A different create revision means that the barrier was open in between.
      if (kv === undefined || kv.createRevision !== closedAt) return;
    }
  }
}

/** Returns empty fields if another program has written the value. */
function parseValue(value: string): Pick<BarrierState, 'identity' | 'metadata'> {
  const nothing = { identity: '', metadata: {} };
  try {
    const read: unknown = JSON.parse(value);
    if (typeof read !== 'object' || read === null) return nothing;
    const { identity = '', metadata = {} } = read as Partial<BarrierState>;
    const isPlain = typeof identity === 'string' && typeof metadata === 'object';
    return isPlain && metadata !== null ? { identity, metadata } : nothing;
  } catch {
    return nothing;
  }
}
