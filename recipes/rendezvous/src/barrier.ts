import { type CallOptions, type Client, compare, op, type Session } from '@lockstep/client';
import {
  checkedClient,
  checkedOptions,
  type OptionRules,
  optionRule as rule,
} from '@lockstep/client/internal';
import { checkedName } from './name.ts';
import { type SnapshotOptions, snapshots } from './snapshot.ts';
import { type WaitOptions, withTimeout } from './wait.ts';

export interface CloseBarrierOptions extends CallOptions {
  /** A name that {@link Barrier.inspect} returns, such as a host or a deployment. */
  readonly identity?: string | undefined;
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  /**
   * Opens the barrier when this session ends, so that a crashed process does not block others. If the session was lost
   * before, the one that replaces it is used. Without a session, the barrier stays closed until {@link Barrier.open}.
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
  /** The `identity` option of {@link Barrier.close}; empty if another program has written the key. */
  readonly identity: string;
  readonly metadata: Readonly<Record<string, string>>;
  /** The revision at which the barrier was closed. */
  readonly revision: number;
  /** The lease of the session; "0" for none. */
  readonly lease: string;
}

/**
 * A named barrier, initially open; {@link wait} waits while the barrier is closed. It is closed while the key of the
 * same name exists, so `lockstep del NAME` opens it. The barrier may be closed again by the time {@link wait}
 * returns.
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
   * @throws ClosedError if the session was closed; any error of a session or a write.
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

  /** Opens the barrier, which any client may do. @returns false if it was already open. */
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
   * Resolves when the barrier is open, or if it was open at any time during the call.
   * @throws DeadlineError after `timeoutMs`; the signal's reason; any error of a read.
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
    for await (const { kvs } of snapshots(this.#client, [this.name], call)) {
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
