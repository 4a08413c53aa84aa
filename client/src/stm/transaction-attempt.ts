import { bytesFromArray, bytesFromText } from '../../protocol/index.ts';
import type { CallOptions } from '../calls/call.ts';
import { InvalidError, invalid } from '../errors/errors.ts';
import { KeyValue } from '../kv/key-value.ts';
import type { PutOptions } from '../kv/options.ts';
import type { Operation } from '../kv/txn.ts';
import { type Entry, isHiddenKey, type SpaceRange } from '../space/space-keys.ts';
import type { Space } from '../space/typed-keyspace.ts';
import { type Dependency, ReadSet } from './read-set.ts';

/** The handle that an {@link stm} callback uses to read and write. Valid only during that run. */
export interface Transaction<Value> {
  /**
   * Returns a key's value, or undefined if it does not exist. Reads see this run's own writes, and
   * all reads in a run see the same revision.
   * @throws DecodeError; any read error; InvalidError if called after the callback has returned.
   */
  get(key: string): Promise<Value | undefined>;
  /**
   * Returns all entries, or those in a range, in key order and including this run's own writes.
   * Every entry returned becomes part of the transaction's read set. The queue entries of locks
   * and elections are excluded.
   */
  list(range?: SpaceRange): Promise<readonly Entry<Value>[]>;
  /**
   * Writes a key when the transaction commits. Without `lease`, the key is detached from its
   * current lease.
   */
  put(key: string, value: Value, options?: Pick<PutOptions, 'lease' | 'ignoreLease'>): void;
  delete(key: string): void;
}

export type Isolation = 'serializable-snapshot' | 'snapshot';

interface Write {
  readonly name: string;
  readonly operation: Operation<unknown>;
}

export class Attempt<Value> implements Transaction<Value> {
  readonly #space: Space<Value>;
  readonly #reads: ReadSet;
  readonly #writes = new Map<string, Write>();
  #hasEnded = false;

  constructor(space: Space<Value>, call: CallOptions) {
    this.#space = space;
    this.#reads = new ReadSet(space.client, call);
  }

  async get(name: string): Promise<Value | undefined> {
    this.#throwIfEnded();
    const key = this.#key(name);
    const write = this.#writes.get(key);
    const kv = write === undefined ? await this.#reads.get(key) : readOwnWrite(key, write);
    return kv === undefined || isHiddenKey(kv) ? undefined : this.#space.shape(kv).value;
  }

  async list(range: SpaceRange = { prefix: '' }): Promise<readonly Entry<Value>[]> {
    this.#throwIfEnded();
    const all = await this.#reads.list(this.#space.selector(range));
    const read = all.filter((kv) => !isHiddenKey(kv));
    const own = [...this.#writes].filter(([, { name }]) => includes(range, name));
    if (own.length === 0) return read.map(this.#space.shape);
    const kvs = new Map(read.map((kv) => [bytesFromArray(kv.keyBytes), kv]));
    for (const [key, write] of own) {
      const bytes = bytesFromArray(new TextEncoder().encode(key));
      const kv = readOwnWrite(key, write);
      if (kv === undefined) kvs.delete(bytes);
      else kvs.set(bytes, kv);
    }
    const inOrder = [...kvs].sort(([left], [right]) => (left < right ? -1 : 1));
    return inOrder.map(([, kv]) => this.#space.shape(kv));
  }

  put(name: string, value: Value, options?: Pick<PutOptions, 'lease' | 'ignoreLease'>): void {
    this.#throwIfEnded();
    const key = this.#key(name);
    this.#writes.set(key, { name, operation: this.#space.op.put(name, value, options) });
  }

  delete(name: string): void {
    this.#throwIfEnded();
    this.#writes.set(this.#key(name), { name, operation: this.#space.op.delete(name) });
  }

  /** Rejects further reads and writes, and waits for pending reads. */
  async end(): Promise<void> {
    this.#hasEnded = true;
    await this.#reads.settled();
  }

  get readFailure(): { readonly error: unknown } | undefined {
    return this.#reads.failure;
  }

  get operations(): readonly Operation<unknown>[] {
    return [...this.#writes.values()].map(({ operation }) => operation);
  }

  dependencies(isolation: Isolation): readonly Dependency[] {
    return isolation === 'snapshot'
      ? this.#reads.unwritten([...this.#writes.keys()])
      : this.#reads.unchanged();
  }

  /** The revision of all reads; 0 without reads. */
  get revision(): number {
    return this.#reads.revision ?? 0;
  }

  #key(name: string): string {
    const key = typeof name === 'string' ? this.#space.key(name) : '';
    if (key === '') throw new InvalidError('empty_key', 'the key must be a non-empty string');
    if (bytesFromText(key) !== undefined) return key;
    throw invalid(
      `the key ${JSON.stringify(key)} is not valid Unicode: it contains an unpaired surrogate`,
    );
  }

  #throwIfEnded(): void {
    if (!this.#hasEnded) return;
    throw invalid(
      'the transaction has already finished: await every call on it, and do not use it outside its callback',
    );
  }
}

/** Returns the result of a read after a write in the same run. */
function readOwnWrite(key: string, { operation }: Write): KeyValue | undefined {
  const { put } = operation.wire;
  if (put === undefined) return undefined;
  return new KeyValue({
    key,
    value: put.value ?? '',
    createRevision: 0,
    modRevision: 0,
    version: 0,
  });
}

function includes(range: SpaceRange, name: string): boolean {
  if ('prefix' in range) return name.startsWith(range.prefix);
  const bytes = bytesFromText(name) ?? '';
  const { from, to } = range;
  return (
    bytes >= (bytesFromText(from) ?? '') && (to === undefined || bytes < (bytesFromText(to) ?? ''))
  );
}
