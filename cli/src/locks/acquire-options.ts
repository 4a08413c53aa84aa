import type { Command } from 'commander';
import {
  type Context,
  childCommandOf,
  defaultIdentity,
  type Operands,
  type OptionsOf,
  operandsOf,
  pathOf,
  UsageError,
  type WaitTime,
  waitTime,
} from '../framework/index.ts';
import { type LockTimes, lockTimes } from './ttl-and-grace.ts';

export const ttlDefault = 10;
export const waitHelp =
  'maximum time to wait, including for the cluster to respond (default: no limit, but fail if the cluster is down at startup)';

/**
 * Returns the options shared by the commands that acquire a lock or permit.
 * @param subject what the help calls it, such as `the lock`.
 */
export function acquireOptions(subject: string, inspector: string) {
  return {
    '--ttl <seconds>': {
      help: `how long until ${subject} is released if this host fails`,
      default: `${ttlDefault}`,
    },
    '--wait <duration>': waitHelp,
    '--try': `fail immediately if ${subject} is not available`,
    '--grace <duration>': `time between SIGTERM and SIGKILL if ${subject} is lost (default: a quarter of the TTL, at most 5s)`,
    '--identity <text>': `name shown by "inspect ${inspector}" (default: user@host pid)`,
  };
}

type AcquireOptions = OptionsOf<ReturnType<typeof acquireOptions>>;

export interface AcquireRequest {
  readonly name: string;
  readonly command: readonly string[] | undefined;
  readonly times: LockTimes;
  readonly waitTime: WaitTime;
  readonly tries: boolean;
  readonly identity: string;
}

/** Validates the options and combines them with the operands. @throws UsageError */
export function acquireRequest(
  { operands: [name = ''], command }: Operands,
  options: AcquireOptions,
): AcquireRequest {
  const { wait, try: tries = false, identity = defaultIdentity() } = options;
  if (tries && wait !== undefined) {
    throw new UsageError('--wait and --try cannot be used together');
  }
  const limit = waitTime(wait);
  const times = lockTimes(options, command !== undefined);
  return { name, command, times, waitTime: limit, tries, identity };
}

/**
 * Checks `NAME [-- CMD]`.
 * @throws UsageError for an extra operand or an unsupported --output; InvalidError if the name is
 * invalid.
 */
export async function checkedOperands(
  context: Context,
  command: Command,
  operandsMax = 1,
): Promise<Operands> {
  const words = operandsOf(command);
  const extra = words.operands[operandsMax];
  const mayLackName = extra !== undefined || (operandsMax === 1 && words.command === undefined);
  // A name that begins with "-" also follows "--".
  if (mayLackName && childCommandOf(command)?.[0]?.startsWith('-') === false) {
    const usage = `lockstep ${pathOf(command).join(' ')} NAME -- COMMAND`;
    throw new UsageError(`the name is missing; put it before "--":\n  ${usage}`);
  }
  if (extra !== undefined)
    throw new UsageError(`unexpected argument "${extra}"; put "--" before a command`);
  const { checkedName } = await import('@lockstep/locks/internal/name');
  checkedName(words.operands[0] ?? '');
  if (words.command !== undefined && context.output !== 'simple') {
    throw new UsageError(
      `--output ${context.output} cannot be used with a command, which writes its own output`,
    );
  }
  return words;
}
