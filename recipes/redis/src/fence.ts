import type { InvalidError } from '@lockstep/client';
import { checkedOptions, invalid, optionRule as rule } from '@lockstep/client/internal';
import { StaleTokenError } from './errors.ts';
import type { RedisArgument, ScriptRedis } from './redis.ts';

/** A lock of `@lockstep/locks`, the term of an election, or any other holder with an increasing token. */
export interface TokenHolder {
  readonly token: number;
  /** @throws if the lock is lost. */
  assertHeld(): void;
}

/** A Redis command with a single key, in the format of `multi([...])` in `ioredis`: name, key, arguments. */
export type FencedCommand = readonly [name: string, key: string, ...rest: RedisArgument[]];

export interface FenceOptions {
  /** The Redis key that stores the largest token. Default: derived from `name`, in the same hash slot. */
  readonly fenceKey?: string | undefined;
}

export interface FencedSetOptions {
  /** Time to live of the key in milliseconds. */
  readonly px?: number | undefined;
}

const commandsMax = 128;
/** Limited by the stack size of Lua in Redis. */
const argumentsMax = 1_000;

/**
 * Compares tokens as decimal strings, because Lua formats large numbers with an exponent. Redis runs scripts
 * atomically.
 */
const script = `
local last = redis.call('get', KEYS[1])
local token = ARGV[1]
if last then
  if not string.match(last, '^%d+$') then return {-1, last} end
  if #token < #last or (#token == #last and token < last) then return {0, last} end
end
if last ~= token then redis.call('set', KEYS[1], token) end
local replies = {}
local at = 2
for i = 2, #KEYS do
  local size = tonumber(ARGV[at])
  replies[i - 1] = redis.call(ARGV[at + 1], KEYS[i], unpack(ARGV, at + 2, at + size)) or false
  at = at + size + 1
end
return {1, unpack(replies, 1, #KEYS - 1)}
`;

/**
 * Protects keys in Redis from writes of stale lock holders. Redis stores the largest token atomically with each
 * write, and rejects smaller tokens with a StaleTokenError. Use one fence for all keys that a lock protects, and
 * write these keys only through that fence.
 *
 * A fence is as durable as Redis. If Redis loses recent writes (in a failover, because replication is asynchronous,
 * or in a crash without `appendfsync always`), it also loses the token. A stale holder can then write until the next
 * write of the current holder. The fence key must not expire or be evicted.
 */
export class Fence {
  readonly name: string;
  /** The key that stores the largest token, without the client's `keyPrefix`. */
  readonly fenceKey: string;
  readonly #redis: ScriptRedis;

  /**
   * @param name identifies the protected keys. In a Redis Cluster: a key or hash tag in their hash slot.
   * @throws InvalidError if no fence key can be derived from the name.
   */
  constructor(redis: ScriptRedis, name: string, options: FenceOptions = {}) {
    if (typeof name !== 'string' || name === '') {
      throw invalid('the fence has no name: use the name of the lock or the protected key');
    }
    this.#redis = redis;
    this.name = name;
    this.fenceKey =
      checkedOptions('new Fence()', options, { fenceKey: rule.text }).fenceKey ??
      fenceKeyOf(name, redis.options?.keyPrefix ?? '');
  }

  /**
   * Runs commands atomically and in order, unless Redis has stored a larger token. A token can be used for several
   * writes. An empty list only stores the token, which rejects later writes of earlier holders.
   *
   * Takes at most 128 commands.
   * @returns the reply to each command.
   * @throws StaleTokenError; the errors of `holder.assertHeld`; InvalidError; the error of Redis for a failed
   * command. As in any Redis script, the commands before the failed one have been run.
   */
  async run(holder: TokenHolder, commands: readonly FencedCommand[]): Promise<unknown[]> {
    const { token } = holder;
    if (!Number.isSafeInteger(token) || token < 1) {
      throw invalid(`the token is ${token}; it must be a whole number from 1 to 2^53 - 1`);
    }
    const checked = checkedCommands(commands, this.fenceKey);
    holder.assertHeld();
    const keys = checked.map(([, key]) => key);
    const rest = checked.flatMap(([name, , ...more]) => [more.length + 1, name, ...more]);
    const reply: unknown = await this.#redis.eval(
      script,
      keys.length + 1,
      this.fenceKey,
      ...keys,
      `${token}`,
      ...rest,
    );
    if (!Array.isArray(reply)) throw unreadable(this.fenceKey, reply);
    const [first, ...replies]: unknown[] = reply;
    // A client with the option `stringNumbers` of ioredis returns numbers as strings.
    const status = Number(first);
    if (status === 0) throw new StaleTokenError(this.fenceKey, token, Number(replies[0]));
    if (status !== 1) throw unreadable(this.fenceKey, replies[0]);
    // Lua tables cannot contain null, so the script returns false. Clients convert it to null or false.
    return replies.map((reply) => (reply === false ? null : reply));
  }

  async set(
    holder: TokenHolder,
    key: string,
    value: RedisArgument,
    options: FencedSetOptions = {},
  ): Promise<void> {
    const { px } = checkedOptions('fence.set()', options, {
      px: rule.wholeFrom(1, ' of milliseconds'),
    });
    await this.run(holder, [['set', key, value, ...(px === undefined ? [] : ['PX', px])]]);
  }

  async hset(
    holder: TokenHolder,
    key: string,
    fields: Readonly<Record<string, RedisArgument>>,
  ): Promise<void> {
    await this.run(holder, [['hset', key, ...Object.entries(fields).flat()]]);
  }

  /** Deletes a key. @returns true if the key existed. @throws as {@link run}. */
  async del(holder: TokenHolder, key: string): Promise<boolean> {
    const [count] = await this.run(holder, [['del', key]]);
    return Number(count) === 1;
  }

  /** Stores the token without writing a key, which rejects later writes of earlier holders. @throws as {@link run}. */
  async raise(holder: TokenHolder): Promise<void> {
    await this.run(holder, []);
  }
}

function checkedCommands(
  commands: readonly FencedCommand[],
  fenceKey: string,
): readonly FencedCommand[] {
  if (commands.length > commandsMax) {
    throw invalid(`${commands.length} commands were given; at most ${commandsMax} are allowed`);
  }
  return commands.map(([name, key, ...rest]) => {
    const lower = String(name).toLowerCase();
    if (!fencedCommands.has(lower)) {
      throw invalid(
        `${JSON.stringify(name)} cannot be fenced; supported are commands with one key: ${[...fencedCommands].join(', ')}`,
      );
    }
    if (typeof key !== 'string' || key === '') {
      throw invalid(`${lower} has no key; write the command as ['${lower}', 'key', ...]`);
    }
    if (key === fenceKey) throw invalid(`${JSON.stringify(key)} is the fence key: use another key`);
    if (rest.length > argumentsMax) {
      throw invalid(`${lower} has ${rest.length} arguments; at most ${argumentsMax} are allowed`);
    }
    const wrong = rest.find((one) => typeof one === 'object' && !Buffer.isBuffer(one));
    if (wrong !== undefined || rest.includes(undefined as never)) {
      throw invalid(`an argument of ${lower} is not a string, number or Buffer`);
    }
    return [lower, key, ...rest];
  });
}

/**
 * Returns a key in the hash slot of `name`. Redis Cluster hashes the text between the first `{` and the next `}` if
 * it is not empty, else the whole key, including the client's prefix.
 */
function fenceKeyOf(name: string, keyPrefix: string): string {
  const whole = `${keyPrefix}${name}`;
  const opening = whole.indexOf('{');
  const closing = whole.indexOf('}', opening + 1);
  if (opening >= 0 && closing > opening + 1) return `${name}:fence`;
  if (whole.includes('}') || whole.includes('{')) {
    throw invalid(
      `the name ${JSON.stringify(name)} has braces but no hash tag: set fenceKey, or use a name like "{tag}rest"`,
    );
  }
  // The format differs from the one above, so that the names `a` and `{a}` have different fence keys.
  return `fence:{${whole}}`;
}

function unreadable(fenceKey: string, found: unknown): InvalidError {
  return invalid(
    `${JSON.stringify(fenceKey)} in Redis holds ${JSON.stringify(found)}, which is not a token: another program uses this key`,
  );
}

/**
 * Commands with exactly one key, which is their first argument: in a Redis Cluster, scripts must declare their keys.
 * Includes read commands, so that a read and a later write can use the same token. Blocking commands are excluded.
 */
const fencedCommands: ReadonlySet<string> = new Set(
  [
    'append decr decrby del expire get getdel getset incr incrby incrbyfloat persist pexpire psetex set setex setnx setrange unlink',
    'hdel hget hgetall hincrby hincrbyfloat hmget hset hsetnx',
    'lpop lpush lrange lrem lset ltrim rpop rpush',
    'sadd smembers spop srem',
    'xadd xtrim zadd zincrby zrange zrem zremrangebyrank zremrangebyscore',
  ].flatMap((line) => line.split(' ')),
);
