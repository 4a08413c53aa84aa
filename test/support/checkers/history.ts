/**
 * A history of client operations and watch events, which checkers compare with the guarantees of
 * the store. It is plain JSON, so a process can append it to a file.
 */

/** One key, or the keys in [key, rangeEnd), as in etcd. Bytes are written as latin1 text. */
export interface Keys {
  readonly key: string;
  readonly rangeEnd?: string;
}

export interface RangeOp extends Keys {
  readonly type: 'range';
  /** The revision to read at; by default the current one. */
  readonly revision?: number;
  readonly limit?: number;
  /** A serializable read: one member answers from its own state, which may be stale. */
  readonly isSerializable?: boolean;
}

export interface PutOp {
  readonly type: 'put';
  readonly key: string;
  readonly value: string;
  readonly lease?: string;
  readonly prevKv?: boolean;
}

export interface DeleteOp extends Keys {
  readonly type: 'delete';
  readonly prevKv?: boolean;
}

export interface Condition {
  readonly key: string;
  readonly target: 'mod' | 'create' | 'version' | 'value';
  readonly operator: '=' | '!=' | '<' | '>';
  readonly operand: number | string;
}

export interface TxnOp {
  readonly type: 'txn';
  readonly compare: readonly Condition[];
  readonly success: readonly RequestOp[];
  readonly failure: readonly RequestOp[];
}

/** An operation of a transaction, which may also be sent as a request of its own. */
export type RequestOp = RangeOp | PutOp | DeleteOp | TxnOp;

/** Revoking a lease deletes its keys in one revision. */
export type Request =
  | RequestOp
  | { readonly type: 'grant'; readonly ttlMs: number }
  | { readonly type: 'renew'; readonly lease: string }
  | { readonly type: 'revoke'; readonly lease: string }
  | { readonly type: 'compact'; readonly revision: number };

export interface Pair {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease?: string;
}

export type Answer =
  | {
      readonly type: 'range';
      readonly pairs: readonly Pair[];
      readonly count: number;
      readonly more: boolean;
    }
  | { readonly type: 'put'; readonly prev?: Pair }
  | { readonly type: 'delete'; readonly deleted: number; readonly prev?: readonly Pair[] }
  | { readonly type: 'txn'; readonly succeeded: boolean; readonly answers: readonly Answer[] }
  | { readonly type: 'grant'; readonly lease: string }
  | { readonly type: 'renew'; readonly ttlMs: number }
  | { readonly type: 'done' };

export type Outcome =
  /** `revision` is the revision of the store after the request. */
  | { readonly type: 'ok'; readonly revision: number; readonly answer: Answer }
  /** The request did not run. `code` is a code of the error table. */
  | { readonly type: 'refused'; readonly code: string }
  | { readonly type: 'unknown' };

/** A call of a client with the times of call and return. */
export interface Operation {
  readonly id: number;
  readonly client: string;
  /** Milliseconds on one monotonic clock, with fractions. */
  readonly calledAt: number;
  /** Infinity (null in JSON) for an unknown outcome, which may take effect at any later time. */
  readonly returnedAt: number;
  readonly request: Request;
  readonly outcome: Outcome;
}

export interface WatchedEvent {
  readonly type: 'put' | 'delete';
  /** A delete has only key and modRevision. */
  readonly pair: Pair;
  readonly prev?: Pair;
}

/** The notifications of a watch, in order. */
export type WatchItem =
  | { readonly type: 'events'; readonly revision: number; readonly events: readonly WatchedEvent[] }
  /** All events up to this revision have been sent. */
  | { readonly type: 'progress'; readonly revision: number }
  /**
   * `resumeAt` is the revision to resume from; after `compacted`, the oldest available revision.
   */
  | { readonly type: 'ended'; readonly reason: string; readonly resumeAt?: number };

/** A watch on one member, from its creation to its end. */
export interface WatchSession {
  readonly member: string;
  /** The requested start revision. */
  readonly from: number;
  readonly items: WatchItem[];
}

/** A client that watches a range and continues on another member when its watch ends. */
export interface WatcherRecord extends Keys {
  readonly name: string;
  readonly prevKv: boolean;
  readonly only?: 'puts' | 'deletes';
  readonly sessions: WatchSession[];
}

export class History {
  /** The revision of the store before the first write. */
  firstRevision = 1;
  readonly operations: Operation[] = [];
  readonly watchers: WatcherRecord[] = [];
  /**
   * Revisions that changed only keys which the clients neither read nor watch, such as the records
   * of a gateway.
   */
  readonly foreign: number[] = [];
  /** Faults that were injected into the cluster, for the timeline. */
  readonly faults: { readonly at: number; readonly what: string }[] = [];
  #calls = 0;
  readonly #open = new Map<number, Pick<Operation, 'id' | 'client' | 'calledAt' | 'request'>>();

  /** Records the start of a call and returns its id for {@link ended}. */
  begin(client: string, request: Request, at: number): number {
    const id = this.#calls++;
    this.#open.set(id, { id, client, calledAt: at, request });
    return id;
  }

  /** Records the outcome of a call; later outcomes of the same call are ignored. */
  ended(id: number, outcome: Outcome, at: number): void {
    const call = this.#open.get(id);
    if (call === undefined) return;
    this.#open.delete(id);
    const returnedAt = outcome.type === 'unknown' ? Number.POSITIVE_INFINITY : at;
    this.operations.push({ ...call, returnedAt, outcome });
  }

  close(): void {
    for (const id of [...this.#open.keys()]) this.ended(id, { type: 'unknown' }, 0);
  }

  watcher(record: Omit<WatcherRecord, 'sessions'>): WatcherRecord {
    const made: WatcherRecord = { ...record, sessions: [] };
    this.watchers.push(made);
    return made;
  }

  fault(at: number, what: string): void {
    this.faults.push({ at, what });
  }
}
