import { isLockEntry } from '../../protocol/index.ts';
import type { CallOptions } from '../calls/call.ts';
import type { Client } from '../core/client.ts';
import { type KeyValue, keyId, type Selector, toWireBytes } from '../kv/key-value.ts';
import { type Compare, compare } from '../kv/txn.ts';

/** A condition of the commit, and what it protects, for error messages. */
export interface Dependency {
  readonly condition: Compare;
  /** The key or range that was read. */
  readonly selector: Selector;
  /** For a key: the modRevision that was read, 0 if the key was missing. For a range: undefined. */
  readonly modRevision: number | undefined;
}

interface RangeRead {
  readonly selector: Selector;
  readonly kvs: readonly KeyValue[];
}

/**
 * The reads of one run. The first read returns the current revision; all others read the same
 * revision. Missing keys and empty ranges are recorded too.
 */
export class ReadSet {
  readonly #client: Client;
  readonly #call: CallOptions;
  readonly #keys = new Map<string, { readonly reading: Promise<KeyValue | undefined> }>();
  readonly #found = new Map<string, { readonly key: string; readonly kv: KeyValue | undefined }>();
  readonly #ranges: RangeRead[] = [];
  readonly #pending = new Set<Promise<unknown>>();
  #first: Promise<number> | undefined;
  #revision: number | undefined;
  #failure: { readonly error: unknown } | undefined;

  constructor(client: Client, call: CallOptions) {
    this.#client = client;
    this.#call = call;
  }

  /**
   * The first error of a read. Such a run must not commit, even if its function caught the error.
   */
  get failure(): { readonly error: unknown } | undefined {
    return this.#failure;
  }

  get revision(): number | undefined {
    return this.#revision;
  }

  get(key: string): Promise<KeyValue | undefined> {
    const known = this.#keys.get(key);
    if (known !== undefined) return known.reading;
    const reading = this.#read(async (revision) => {
      const reply = await this.#client.range(key, { ...this.#call, revision });
      const kv = reply.kvs[0];
      this.#found.set(key, { key, kv });
      return { result: kv, revision: revision === 0 ? reply.header.revision : revision };
    });
    this.#keys.set(key, { reading });
    return reading;
  }

  list(selector: Selector): Promise<readonly KeyValue[]> {
    return this.#read(async (revision) => {
      const scan = this.#client.scan(selector, { ...this.#call, revision });
      const kvs: KeyValue[] = [];
      for await (const chunk of scan.chunks())
        kvs.push(...chunk.filter(({ wireKey }) => !isLockEntry(wireKey)));
      this.#ranges.push({ selector, kvs });
      return { result: kvs, revision: scan.revision ?? revision };
    });
  }

  async settled(): Promise<void> {
    await Promise.allSettled(this.#pending);
  }

  /** Runs and tracks a read. Later reads wait for the first one, which determines the revision. */
  #read<Result>(
    read: (revision: number) => Promise<{ readonly result: Result; readonly revision: number }>,
  ): Promise<Result> {
    const reading = this.#readAt(read, this.#first);
    this.#pending.add(reading);
    const done = (): void => {
      this.#pending.delete(reading);
    };
    reading.then(done, (error: unknown) => {
      this.#failure ??= { error };
      done();
    });
    return reading;
  }

  async #readAt<Result>(
    read: (revision: number) => Promise<{ readonly result: Result; readonly revision: number }>,
    first: Promise<number> | undefined,
  ): Promise<Result> {
    if (first !== undefined) return (await read(await first)).result;
    const reading = read(0);
    this.#first = reading.then(({ revision }) => revision);
    // The caller of the first read gets the error; avoid an unhandled rejection.
    this.#first.catch(() => {});
    const { result, revision } = await reading;
    this.#revision = revision;
    return result;
  }

  /**
   * Returns conditions that are true if everything that was read is unchanged. For a range, this
   * needs a condition on each of its keys too: a deleted key leaves no modRevision in the range.
   */
  unchanged(): Dependency[] {
    const revision = this.#revision ?? 0;
    const keys = new Map<string, Dependency>();
    for (const { key, kv } of this.#found.values()) {
      keys.set(keyId(toWireBytes(key)), unchangedKey(key, kv?.modRevision ?? 0));
    }
    for (const kv of this.#ranges.flatMap(({ kvs }) => kvs)) {
      keys.set(keyId(kv.wireKey), unchangedKey(kv.keyBytes, kv.modRevision));
    }
    const ranges = this.#ranges.map(({ selector }) => notWrittenSince(selector, revision));
    return [...keys.values(), ...ranges];
  }

  /**
   * Returns conditions that are true if the given keys were not written since they were read, or
   * since the revision of the reads. Deletes of keys that were not read cannot be detected.
   */
  unwritten(written: readonly string[]): Dependency[] {
    const revision = this.#revision;
    if (revision === undefined) return [];
    const inRanges = new Map(
      this.#ranges.flatMap(({ kvs }) => kvs.map((kv) => [keyId(kv.wireKey), kv])),
    );
    return written.map((key) => {
      const read = this.#found.get(key);
      if (read !== undefined) return unchangedKey(key, read.kv?.modRevision ?? 0);
      const kv = inRanges.get(keyId(toWireBytes(key)));
      return kv === undefined ? notWrittenSince(key, revision) : unchangedKey(key, kv.modRevision);
    });
  }
}

function unchangedKey(key: Selector, modRevision: number): Dependency {
  return {
    condition: compare.modRevision(key, '=', modRevision),
    selector: key,
    modRevision,
  };
}

function notWrittenSince(selector: Selector, revision: number): Dependency {
  return {
    condition: compare.modRevision(selector, '<', revision + 1),
    selector,
    modRevision: undefined,
  };
}
