import { splitCommand, UsageError } from '../shell/index.ts';

export interface WatchOperands {
  readonly key: string;
  readonly rangeEnd: string | undefined;
  /** Never empty. */
  readonly command: readonly string[] | undefined;
}

/** Parses `KEY [RANGE_END] [-- CMD...]`; see {@link splitCommand}. @throws UsageError */
export function watchOperands(operands: readonly string[], line: readonly string[]): WatchOperands {
  const { operands: keys, command } = splitCommand(operands, line);
  return checked(keys, command);
}

function checked(keys: readonly string[], command: readonly string[] | undefined): WatchOperands {
  const [key, rangeEnd, extra] = keys;
  if (key === undefined) throw new UsageError("missing key; to watch all keys, use: '' --prefix");
  if (extra !== undefined) {
    throw new UsageError(
      `unexpected argument "${extra}": use --also for more keys, and put "--" before a command`,
    );
  }
  return { key, rangeEnd, command };
}
