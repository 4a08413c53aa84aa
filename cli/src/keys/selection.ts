import type { Bytes, WatchSelector } from '@lockstep/client';
import { type OptionsOf, UsageError } from '../shell/index.ts';

export const selectionOptions = {
  '--prefix': 'select all keys with this prefix',
  '--from-key': 'select all keys greater than or equal to the key',
};

export type SelectionOptions = OptionsOf<typeof selectionOptions>;

/** Interprets `KEY [RANGE_END] [--prefix|--from-key]` like etcdctl. @throws UsageError */
export function selection(
  key: Bytes,
  rangeEnd: Bytes | undefined,
  { prefix = false, fromKey = false }: SelectionOptions,
): WatchSelector {
  if (prefix && fromKey) throw new UsageError('--prefix and --from-key cannot be used together');
  if (rangeEnd !== undefined && (prefix || fromKey)) {
    const flag = prefix ? '--prefix' : '--from-key';
    throw new UsageError(`a range end and ${flag} cannot be used together`);
  }
  if (prefix) return { prefix: key };
  if (fromKey) return { fromKey: key };
  return rangeEnd === undefined ? { key } : { key, rangeEnd };
}
