import type { Clock } from '@lockstep/client';
import type { OriginRedis, RedisArgument, RedisConnection } from './redis-client-types.ts';

/** A mirror's source and progress, stored in Redis under `markKey`. */
export interface Checkpoint {
  readonly cluster: string;
  readonly prefix: string;
  readonly revision: number;
}

/** The commands for one revision. They can be applied if Redis is at revision `after` or later. */
export interface RevisionBatch {
  readonly after: number;
  readonly revision: number;
  readonly commands: readonly RedisArgument[][];
}

export interface TargetOptions {
  readonly keyPrefix: string;
  readonly markKey: string;
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly closed: (reason: Error) => void;
}

const keysPerScan = 1_000;
const keysPerCommand = 500;
/** Maximum retries per operation when a client other than a mirror changes the checkpoint. */
const conflictsMax = 100;

/**
 * Writes mirrored keys to Redis. Never reconnects, because the WATCH on the checkpoint would be
 * lost: after an error, the mirror creates a new target.
 */
export class MirrorTarget {
  readonly #connection: RedisConnection;
  readonly #options: TargetOptions;
  #lastError: Error | undefined;

  private constructor(connection: RedisConnection, options: TargetOptions) {
    this.#connection = connection;
    this.#options = options;
    connection.on('error', (error) => {
      this.#lastError = error;
    });
    connection.on('close', () => {
      const why = this.#lastError === undefined ? '' : `: ${this.#lastError.message}`;
      options.closed(new Error(`the connection to Redis is closed${why}`));
    });
  }

  static async connect(redis: OriginRedis, options: TargetOptions): Promise<MirrorTarget> {
    const connection = redis.duplicate({
      keyPrefix: '',
      lazyConnect: true,
      retryStrategy: () => null,
      reconnectOnError: null,
      maxRetriesPerRequest: 0,
    });
    const target = new MirrorTarget(connection, options);
    try {
      await target.#withTimeout(connection.connect());
    } catch (error) {
      target.close();
      throw target.#lastError ?? error;
    }
    return target;
  }

  close(): void {
    this.#connection.disconnect();
  }

  /**
   * Reads the checkpoint and watches it (WATCH), so that the next write fails if another client
   * changes it first.
   */
  async readMark(): Promise<Checkpoint | undefined> {
    const { markKey } = this.#options;
    const connection = this.#connection;
    const [, , mark] = await this.#withTimeout(
      Promise.all([connection.unwatch(), connection.watch(markKey), this.#readCheckpoint()]),
    );
    return mark;
  }

  /** Reads the checkpoint without disturbing a concurrent write's WATCH. */
  peek(): Promise<Checkpoint | undefined> {
    return this.#withTimeout(this.#readCheckpoint());
  }

  async #readCheckpoint(): Promise<Checkpoint | undefined> {
    const fields = ['cluster', 'prefix', 'revision'];
    const [cluster, prefix, revision] = await this.#connection.hmget(
      this.#options.markKey,
      ...fields,
    );
    if (typeof cluster !== 'string' || typeof prefix !== 'string') return undefined;
    const read = Number(revision);
    return Number.isSafeInteger(read) && read > 0 ? { cluster, prefix, revision: read } : undefined;
  }

  /**
   * Replaces all keys under the prefix atomically, unless Redis already has the same revision or a
   * later one.
   * @returns the revision of the keys in Redis.
   */
  async fill(list: ReadonlyMap<string, string | Buffer>, mark: Checkpoint): Promise<number> {
    let highest = 0;
    for (let conflicts = 0; conflicts < conflictsMax;) {
      const commands = await this.#changesTo(list);
      if (await this.#execute(commands, mark)) return mark.revision;
      const { revision = 0 } = (await this.readMark()) ?? {};
      if (revision >= mark.revision) return revision;
      // Don't count a conflict if the checkpoint advanced. That is just another mirror catching up.
      if (revision > highest) highest = revision;
      else conflicts++;
    }
    throw new Error(`${this.#options.markKey} in Redis keeps being changed by another client`);
  }

  async #changesTo(list: ReadonlyMap<string, string | Buffer>): Promise<RedisArgument[][]> {
    const { keyPrefix } = this.#options;
    const prefix = Buffer.from(keyPrefix);
    const pattern = `${keyPrefix.replace(/[\\*?[\]^]/g, '\\$&')}*`;
    const unchanged = new Set<string>();
    const extra = new Set<string>();
    let cursor = '0';
    do {
      const [next, keys] = await this.#withTimeout(
        this.#connection.scanBuffer(cursor, 'MATCH', pattern, 'COUNT', keysPerScan),
      );
      cursor = next.toString();
      const known: Buffer[] = [];
      for (const key of keys) {
        // Check the prefix again, because keys that are not in the list are deleted.
        if (!key.subarray(0, prefix.length).equals(prefix)) continue;
        if (list.has(key.toString('latin1'))) known.push(key);
        else extra.add(key.toString('latin1'));
      }
      for (const part of chunks(known, keysPerCommand)) {
        const values = await this.#withTimeout(this.#connection.mgetBuffer(...part));
        for (const [at, key] of part.entries()) {
          const id = key.toString('latin1');
          const [is, shouldBe] = [values[at], list.get(id)];
          // Other Redis types are returned as null and overwritten.
          if (!Buffer.isBuffer(is) || shouldBe === undefined) continue;
          if (is.equals(asBuffer(shouldBe))) unchanged.add(id);
        }
      }
    } while (cursor !== '0');
    const deletes = [...chunks([...extra], keysPerCommand)].map((part) => [
      'del',
      ...part.map((id) => Buffer.from(id, 'latin1')),
    ]);
    const sets = [...list]
      .filter(([id]) => !unchanged.has(id))
      .map(([id, value]) => ['set', Buffer.from(id, 'latin1'), value]);
    return [...deletes, ...sets];
  }

  /**
   * Writes one revision's changes and the checkpoint atomically, unless Redis already has them.
   * @throws Error if Redis has lost writes: its revision is lower than `step.after`.
   */
  async apply(step: RevisionBatch, of: Omit<Checkpoint, 'revision'>): Promise<void> {
    for (let conflicts = 0; conflicts < conflictsMax; conflicts++) {
      const found = await this.readMark();
      if (found === undefined || found.revision < step.after) throw this.behind(found, step.after);
      if (found.revision >= step.revision) return;
      if (await this.#execute(step.commands, { ...of, revision: step.revision })) return;
    }
    throw new Error(`${this.#options.markKey} in Redis keeps being changed by another client`);
  }

  behind(found: Checkpoint | undefined, revision: number): Error {
    const shows = found === undefined ? 'is missing' : `is at revision ${found.revision}`;
    return new Error(
      `Redis has lost data: revision ${revision} was written, but ${this.#options.markKey} ${shows}`,
    );
  }

  /** Runs the commands in a MULTI. @returns false if another client has changed the checkpoint. */
  async #execute(commands: readonly RedisArgument[][], mark: Checkpoint): Promise<boolean> {
    const { markKey } = this.#options;
    const { cluster, prefix, revision } = mark;
    const written = ['hset', markKey, ...Object.entries({ cluster, prefix, revision }).flat()];
    const published = commands.length > 0 ? [['publish', markKey, `${revision}`]] : [];
    const replies = await this.#withTimeout(
      this.#connection.multi([...commands, written, ...published]).exec(),
    );
    if (replies === null) return false;
    const failed = replies.find(([error]) => error !== null);
    if (failed?.[0]) throw failed[0];
    return true;
  }

  /** @throws Error at the timeout; the caller must then close the connection. */
  async #withTimeout<Result>(reply: Promise<Result>): Promise<Result> {
    const { clock, timeoutMs } = this.#options;
    let cancel = (): void => {};
    const late = new Promise<never>((_, reject) => {
      cancel = clock.after(timeoutMs, () => {
        this.#lastError = new Error(`Redis did not respond within ${timeoutMs} ms`);
        reject(this.#lastError);
      });
    });
    try {
      return await Promise.race([reply, late]);
    } finally {
      cancel();
    }
  }
}

function* chunks<Item>(all: readonly Item[], size: number): Generator<Item[], void, undefined> {
  for (let at = 0; at < all.length; at += size) yield all.slice(at, at + size);
}

function asBuffer(value: string | Buffer): Buffer {
  return typeof value === 'string' ? Buffer.from(value) : value;
}
