import type { KeyValue, Space } from '@lockstep/client';
import { adoptValue } from '@lockstep/client/internal';
import type { Candidate } from './candidate.ts';

/** An election's leader at the time it was read. */
export class Leader<Value = string> {
  readonly key: string;
  /** The term's fencing token. */
  readonly token: number;
  readonly lease: string;
  /** Empty for third-party leaders, such as `etcdctl elect`. */
  readonly identity: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly priority: number;
  /**
   * When the term started, according to the leader's wall clock. Undefined for third-party leaders.
   */
  readonly since: Date | undefined;
  /**
   * The leader's value, as set by the `value` option or by `proclaim`.
   * @throws DecodeError if the codec fails.
   */
  declare readonly value: Value;
  readonly #kv: KeyValue;

  /** @internal Use `election.leader` or `election.observe`. */
  constructor({ kv, record }: Candidate, space: Space<Value>) {
    this.key = kv.key;
    this.token = kv.createRevision;
    this.lease = kv.lease;
    this.identity = record?.identity ?? '';
    this.metadata = record?.metadata ?? {};
    this.priority = record?.priority ?? 0;
    this.since = record === undefined ? undefined : new Date(record.since);
    this.#kv = kv;
    adoptValue(this, space.shape(kv));
  }

  /** Returns true if both the term and the value are the same. */
  static isSame<Value>(one: Leader<Value> | undefined, other: Leader<Value> | undefined): boolean {
    if (one === undefined || other === undefined) return one === other;
    return one.token === other.token && one.#hasSameValue(other);
  }

  #hasSameValue(other: Leader<Value>): boolean {
    const [mine, its] = [this.#kv.wireValue, other.#kv.wireValue];
    return typeof mine === 'string' || typeof its === 'string'
      ? mine === its
      : mine.base64 === its.base64;
  }
}
