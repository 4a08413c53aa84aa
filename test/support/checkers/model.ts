import type {
  Answer,
  Condition,
  DeleteOp,
  Keys,
  Pair,
  PutOp,
  RangeOp,
  RequestOp,
  TxnOp,
  WatchedEvent,
} from './history.ts';

/** A version of a key; `pair` is undefined after a delete. */
interface Version {
  readonly revision: number;
  readonly pair: Pair | undefined;
}

interface Path {
  readonly succeeded: boolean;
  readonly inner: readonly (Path | undefined)[];
}

/**
 * A deliberately simple model of the store: it keeps every version of every key, and a read
 * searches all versions. The model shares no code with the store, so that both cannot have the same
 * bug. Revisions can be undone, for searches.
 */
export class Model {
  revision: number;
  readonly #keys: string[] = [];
  readonly #versions = new Map<string, Version[]>();
  readonly #events = new Map<number, WatchedEvent[]>();
  readonly #keysByLease = new Map<string, Set<string>>();

  constructor(revision = 1) {
    this.revision = revision;
  }

  run(op: RequestOp): Answer {
    const events: WatchedEvent[] = [];
    const answer = this.#run(op, events);
    this.#commit(events);
    return answer;
  }

  /** Ends a lease and deletes its keys in one revision. Returns whether the lease had keys. */
  endLease(lease: string): boolean {
    const events: WatchedEvent[] = [];
    for (const key of [...(this.#keysByLease.get(lease) ?? [])].sort()) this.#delete(key, events);
    this.#commit(events);
    return events.length > 0;
  }

  /** Begins a revision without events. */
  skipRevision(): void {
    this.revision++;
  }

  get leases(): string[] {
    return [...this.#keysByLease].filter(([, keys]) => keys.size > 0).map(([lease]) => lease);
  }

  keysOf(lease: string): string[] {
    return [...(this.#keysByLease.get(lease) ?? [])];
  }

  /** All current key-value pairs as text. */
  get digest(): string {
    const pairs: Pair[] = [];
    for (const key of this.#keys) {
      const pair = this.#last(key);
      if (pair !== undefined) pairs.push(pair);
    }
    return JSON.stringify(pairs);
  }

  events(revision: number): readonly WatchedEvent[] {
    return this.#events.get(revision) ?? [];
  }

  /** Undoes the last revision. */
  undo(): void {
    const events = this.#events.get(this.revision) ?? [];
    for (const { pair } of [...events].reverse()) {
      this.#detach(pair.key, this.#last(pair.key));
      this.#versions.get(pair.key)?.pop();
      this.#attach(pair.key, this.#last(pair.key));
    }
    this.#events.delete(this.revision);
    this.revision--;
  }

  get(key: string, revision: number): Pair | undefined {
    const versions = this.#versions.get(key) ?? [];
    for (let at = versions.length - 1; at >= 0; at--) {
      const version = versions[at] as Version;
      if (version.revision <= revision) return version.pair;
    }
    return undefined;
  }

  /**
   * Reads a range. In a transaction `newest` is the next revision, so that earlier writes are
   * visible.
   */
  read(op: RangeOp, newest = this.revision): Extract<Answer, { type: 'range' }> {
    const revision = op.revision ?? newest;
    const pairs: Pair[] = [];
    for (const key of this.#within(op)) {
      const pair = this.get(key, revision);
      if (pair !== undefined) pairs.push(pair);
    }
    const { limit = 0 } = op;
    const more = limit > 0 && pairs.length > limit;
    return {
      type: 'range',
      pairs: more ? pairs.slice(0, limit) : pairs,
      count: pairs.length,
      more,
    };
  }

  #run(op: RequestOp, events: WatchedEvent[]): Answer {
    switch (op.type) {
      case 'range':
        return this.read(op, this.revision + 1);
      case 'put':
        return this.#put(op, events);
      case 'delete':
        return this.#deleteAll(op, events);
      case 'txn':
        return this.#txn(op, events);
    }
  }

  #txn(op: TxnOp, events: WatchedEvent[]): Answer {
    return this.#follow(op, this.#pathOf(op), events);
  }

  /**
   * Decides all branches before any write, because conditions, nested ones included, compare the
   * state before the whole transaction.
   */
  #pathOf({ compare, success, failure }: TxnOp): Path {
    const succeeded = compare.every((condition) => this.#holds(condition));
    const inner = (succeeded ? success : failure).map((op) =>
      op.type === 'txn' ? this.#pathOf(op) : undefined,
    );
    return { succeeded, inner };
  }

  #follow({ success, failure }: TxnOp, path: Path, events: WatchedEvent[]): Answer {
    const answers = (path.succeeded ? success : failure).map((op, at) => {
      const inner = path.inner[at];
      const isTxn = op.type === 'txn' && inner !== undefined;
      return isTxn ? this.#follow(op, inner, events) : this.#run(op, events);
    });
    return { type: 'txn', succeeded: path.succeeded, answers };
  }

  #holds({ key, target, operator, operand }: Condition): boolean {
    const pair = this.#last(key);
    if (target === 'value' && pair === undefined) return false;
    const value = { mod: pair?.modRevision, create: pair?.createRevision, version: pair?.version };
    const own = target === 'value' ? pair?.value : (value[target] ?? 0);
    if (own === undefined || typeof own !== typeof operand) return false;
    switch (operator) {
      case '=':
        return own === operand;
      case '!=':
        return own !== operand;
      case '<':
        return own < operand;
      case '>':
        return own > operand;
    }
  }

  #put({ key, value, lease, prevKv }: PutOp, events: WatchedEvent[]): Answer {
    const revision = this.revision + 1;
    const prev = this.#last(key);
    const pair: Pair = {
      key,
      value,
      createRevision: prev?.createRevision ?? revision,
      modRevision: revision,
      version: (prev?.version ?? 0) + 1,
      ...(lease === undefined ? {} : { lease }),
    };
    this.#write(key, pair);
    events.push({ type: 'put', pair, ...(prev === undefined ? {} : { prev }) });
    return { type: 'put', ...(prevKv === true && prev !== undefined ? { prev } : {}) };
  }

  #deleteAll(op: DeleteOp, events: WatchedEvent[]): Answer {
    const prev: Pair[] = [];
    for (const key of this.#within(op)) {
      const pair = this.#delete(key, events);
      if (pair !== undefined) prev.push(pair);
    }
    const pairs = op.prevKv === true && prev.length > 0 ? { prev } : {};
    return { type: 'delete', deleted: prev.length, ...pairs };
  }

  #delete(key: string, events: WatchedEvent[]): Pair | undefined {
    const prev = this.#last(key);
    if (prev === undefined) return undefined;
    this.#write(key, undefined);
    const none = { value: '', createRevision: 0, version: 0 };
    events.push({ type: 'delete', pair: { key, modRevision: this.revision + 1, ...none }, prev });
    return prev;
  }

  #write(key: string, pair: Pair | undefined): void {
    let versions = this.#versions.get(key);
    if (versions === undefined) {
      versions = [];
      this.#versions.set(key, versions);
      const at = this.#keys.findIndex((other) => other > key);
      this.#keys.splice(at < 0 ? this.#keys.length : at, 0, key);
    }
    this.#detach(key, this.#last(key));
    versions.push({ revision: this.revision + 1, pair });
    this.#attach(key, pair);
  }

  #commit(events: WatchedEvent[]): void {
    if (events.length === 0) return;
    this.revision++;
    this.#events.set(this.revision, events);
  }

  #last(key: string): Pair | undefined {
    return this.#versions.get(key)?.at(-1)?.pair;
  }

  #attach(key: string, pair: Pair | undefined): void {
    if (pair?.lease === undefined) return;
    const keys = this.#keysByLease.get(pair.lease) ?? new Set();
    this.#keysByLease.set(pair.lease, keys.add(key));
  }

  #detach(key: string, pair: Pair | undefined): void {
    if (pair?.lease !== undefined) this.#keysByLease.get(pair.lease)?.delete(key);
  }

  #within(keys: Keys): string[] {
    return this.#keys.filter((key) => isWithin(keys, key));
  }
}

/** A range end of "\\0" selects all keys from `key` on, as in etcd. */
export function isWithin({ key, rangeEnd }: Keys, one: string): boolean {
  if (rangeEnd === undefined || rangeEnd === '') return one === key;
  return one >= key && (rangeEnd === '\0' || one < rangeEnd);
}

export function matchesWatch(
  record: Keys & { readonly only?: 'puts' | 'deletes' },
  { type, pair }: WatchedEvent,
): boolean {
  const { only } = record;
  return (
    isWithin(record, pair.key) && (only === undefined || (only === 'puts') === (type === 'put'))
  );
}

/** Returns whether an answer proves a write. */
export function hasWritten(answer: Answer): boolean {
  switch (answer.type) {
    case 'put':
      return true;
    case 'delete':
      return answer.deleted > 0;
    case 'txn':
      return answer.answers.some(hasWritten);
    default:
      return false;
  }
}
