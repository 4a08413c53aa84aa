import {
  type Bytes,
  type CallOptions,
  type Client,
  ClosedError,
  type Codec,
  codecs,
  DecodeError,
  type Entry,
  type Session,
  Space,
} from '@lockstep/client';
import {
  adoptValue,
  checkedClient,
  checkedOptions,
  isQueueKeyOf,
  type OptionRules,
  optionRule as rule,
} from '@lockstep/client/internal';
import { nanoid } from 'nanoid';
import { type Snapshot, watchSnapshots } from './key-snapshots.ts';
import { Membership } from './membership.ts';
import { checkedId, checkedName } from './validation.ts';
import { unlessAborted, type WaitOptions, waitRules, withTimeout } from './wait-timeout.ts';

// `undefined` is a separate member because option values are listed only from string unions.
type IfTakenOption =
  | {
      /**
       * What to do if a member with the same ID exists: replace it (`replace`, the default) or
       * throw a KeyExistsError (`refuse`).
       */
      readonly ifTaken?: 'replace' | 'refuse';
    }
  | { readonly ifTaken?: undefined };

export interface JoinOptions<Value> extends WaitOptions, Pick<IfTakenOption, 'ifTaken'> {
  readonly value: Value;
  /**
   * This member's ID. Reuse it after a restart, so the restarted process replaces its old entry
   * immediately instead of waiting for the lease to expire. Default: a random ID.
   */
  readonly id?: string | undefined;
  /**
   * Ties the membership to this session (or to its replacement, if it has already been lost), so
   * that the membership ends when the session does. By default, the membership opens its own
   * session, and opens a new one whenever that is lost.
   */
  readonly session?: Session | undefined;
  /** The TTL in seconds for sessions that the membership opens. Default: 10. */
  readonly ttl?: number | undefined;
  /**
   * The maximum random delay before a deleted entry is restored, in milliseconds. This jitter
   * spreads out the writes in a large group, and grows after failures. Default: 1,000.
   */
  readonly healMs?: number | undefined;
}

/** A member of a group, as of one revision. */
export class Member<Value> {
  readonly id: string;
  /** @throws DecodeError if the codec cannot decode the value. */
  declare readonly value: Value;
  /** The revision at which the entry was created. Changes when a deleted entry is restored. */
  readonly joinedRevision: number;
  /** The revision of the entry's last modification. */
  readonly revision: number;
  readonly lease: string;

  /** @internal Use the methods of {@link Group}. */
  constructor(entry: Entry<Value>) {
    this.id = entry.key;
    adoptValue(this, entry);
    this.joinedRevision = entry.createRevision;
    this.revision = entry.modRevision;
    this.lease = entry.lease;
  }
}

/** A group's members, and the changes since the previous update. */
export interface GroupChange<Value> {
  readonly revision: number;
  readonly members: readonly Member<Value>[];
  readonly joined: readonly Member<Value>[];
  /** Members that left, each with its last value. */
  readonly left: readonly Member<Value>[];
  /**
   * Members with a new value, and members that were replaced by another client with the same ID.
   */
  readonly changed: readonly Member<Value>[];
}

const joinRules: OptionRules<JoinOptions<unknown>> = {
  ...waitRules,
  value: true,
  id: true,
  session: rule.object,
  ttl: rule.ttl,
  healMs: rule.delayMs,
  ifTaken: rule.oneOf('replace', 'refuse'),
};
const healMsDefault = 1_000;
const ttlDefault = 10;

/**
 * A group of processes. Each member has a key, `<name>/<id>`, which is attached to its session's
 * lease and restored if it is deleted. Values are JSON by default.
 *
 * A member that crashes or loses its connection stays listed for up to one TTL. A member that is
 * not listed may still be running, but disconnected.
 */
export class Group<Value> {
  readonly name: string;
  readonly #client: Client;
  readonly #space: Space<Value>;
  readonly #codec: Codec<Value>;

  /** @throws InvalidError if the name is invalid. */
  constructor(client: Client, name: string, codec: Codec<Value> = codecs.json<Value>()) {
    this.#client = checkedClient('new Group()', client);
    this.name = checkedName(name);
    this.#codec = codec;
    this.#space = new Space(client, `${this.name}/`, codec);
  }

  /**
   * Joins the group, and resolves once the entry has been written. If the call fails, no entry is
   * left behind.
   * @throws KeyExistsError if the ID is taken and `ifTaken` is `refuse`.
   * @throws DeadlineError after `timeoutMs`.
   * @throws InvalidError, DecodeError, the signal's reason, or any session or write error.
   */
  async join(given: JoinOptions<Value>): Promise<Membership<Value>> {
    const options = checkedOptions('join()', given, joinRules);
    const { id = nanoid(), value, session, ifTaken = 'replace' } = options;
    const { healMs = healMsDefault, ttl = ttlDefault } = options;
    checkedId(id);
    const message = `could not join the group ${JSON.stringify(this.name)}`;
    const late = { message, waitedFor: 'store' } as const;
    return withTimeout(this.#client, options, late, async (signal) => {
      const parts = {
        client: this.#client,
        id,
        key: this.#space.key(id),
        encode: (given: Value) => this.#encode(id, given),
        session: session && (await unlessAborted(signal, session.current())),
        ttl,
        healMs,
        mayReplace: ifTaken === 'replace',
      };
      return Membership.begin(parts, value, signal);
    });
  }

  /** Returns the current members, sorted by ID. */
  async members(options: CallOptions = {}): Promise<readonly Member<Value>[]> {
    const { kvs } = await this.#client.range({ prefix: this.#space.prefix }, options);
    const byKey = new Map(kvs.map((kv) => [kv.wireKey, kv]));
    return [...this.#membersOf(byKey).values()];
  }

  /**
   * Yields the current members and then the changes in each revision, until the signal aborts or
   * the client is closed. Changes missed because of a compaction are combined into one update.
   * @throws ClosedError if the client is already closed.
   * @throws the signal's reason.
   */
  async *watch(
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncGenerator<GroupChange<Value>, void, undefined> {
    const { signal = new AbortController().signal } = options;
    const { closing } = this.#client;
    closing.throwIfAborted();
    try {
      yield* this.#changes(signal);
    } catch (error) {
      if (!(closing.aborted && error instanceof ClosedError)) throw error;
    }
  }

  async *#changes(signal: AbortSignal): AsyncGenerator<GroupChange<Value>, void, undefined> {
    let before: ReadonlyMap<string, Member<Value>> | undefined;
    for await (const { kvs, revision } of this.#snapshots(signal)) {
      const now = this.#membersOf(kvs);
      const change = changeOf(before ?? new Map<string, Member<Value>>(), now, revision);
      const hasChanges = [change.joined, change.left, change.changed].some(
        ({ length }) => length > 0,
      );
      if (before === undefined || hasChanges) yield change;
      before = now;
    }
  }

  #encode(id: string, value: Value): Bytes {
    try {
      return this.#codec.encode(value);
    } catch (cause) {
      const key = this.#space.key(id);
      throw new DecodeError(`cannot encode the value for ${JSON.stringify(key)}`, {
        key,
        cause,
      });
    }
  }

  #snapshots(signal: AbortSignal): AsyncGenerator<Snapshot> {
    return watchSnapshots(this.#client, [{ prefix: this.#space.prefix }], { signal });
  }

  #membersOf(kvs: ReadonlyMap<unknown, Entry<Value>['kv']>): Map<string, Member<Value>> {
    const members = [...kvs.values()]
      .filter(({ wireKey, lease }) => typeof wireKey === 'string' && lease !== '0')
      .map((kv) => new Member(this.#space.shape(kv)))
      // Ignore keys on deeper levels and queue entries, which belong to other recipes.
      .filter(({ id, lease }) => id !== '' && !id.includes('/') && !isQueueKeyOf(lease, id))
      .sort((one, other) => (one.id < other.id ? -1 : 1));
    return new Map(members.map((member) => [member.id, member]));
  }
}

function changeOf<Value>(
  before: ReadonlyMap<string, Member<Value>>,
  now: ReadonlyMap<string, Member<Value>>,
  revision: number,
): GroupChange<Value> {
  const members = [...now.values()];
  return {
    revision,
    members,
    joined: members.filter(({ id }) => !before.has(id)),
    left: [...before.values()].filter(({ id }) => !now.has(id)),
    changed: members.filter((member) => {
      const earlier = before.get(member.id);
      return earlier !== undefined && earlier.revision !== member.revision;
    }),
  };
}
