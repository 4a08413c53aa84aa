import type { Bytes, WatchSelector } from '@lockstep/client';
import { type Io, type OptionsOf, UsageError } from '../framework/index.ts';

export const selectionOptions = {
  '--prefix': 'select all keys with this prefix',
  '--from-key': 'select all keys greater than or equal to the key',
};

export type SelectionOptions = OptionsOf<typeof selectionOptions>;

/** Interprets `KEY [RANGE_END] [--prefix|--from-key]` like etcdctl. @throws UsageError */
export function parseSelector(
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

/**
 * Describes the keys that a delete selects if it may well be an accident: users of rm and Redis take
 * "del A B" to mean two keys rather than a range, and an empty key is often an unset variable.
 */
export function riskyDeletionOf(selector: WatchSelector): string | undefined {
  if ('key' in selector)
    return selector.rangeEnd?.length ? 'all keys from the first key up to the second' : undefined;
  const start = 'prefix' in selector ? selector.prefix : selector.fromKey;
  return start.length === 0 ? 'all keys in the store' : undefined;
}

/**
 * Reports that no key matched, but only on a terminal: as with etcdctl, scripts get no such output.
 */
export function noMatchNotes({ stdout, stderr }: Io, selector: WatchSelector): string[] {
  return stdout.isTTY && stderr.isTTY ? [noMatchText(selector)] : [];
}

/** Returns true if the selector is a single key that ends with "/". */
export function isFolderName(selector: WatchSelector): boolean {
  return 'key' in selector && !('rangeEnd' in selector) && String(selector.key).endsWith('/');
}

function noMatchText(selector: WatchSelector): string {
  if ('prefix' in selector) {
    const { prefix } = selector;
    return prefix === '' ? 'the store is empty' : `no keys start with ${JSON.stringify(prefix)}`;
  }
  if (!('key' in selector) || 'rangeEnd' in selector) return 'no keys in this range';
  const hint = isFolderName(selector) ? '; to treat it as a prefix, add --prefix' : '';
  return `key ${JSON.stringify(selector.key)} does not exist${hint}`;
}
