import type { Client } from '@lockstep/client';
import { bytesOfText, compareBytes } from '../bytes.ts';
import type { Comparison } from './difference.ts';
import { StoredKeys, type StoredPair } from './stored-keys.ts';

export interface CopyRequest {
  /** Prefixes, or keys if `exact` is set. They must not {@link overlap}. */
  readonly from: string;
  readonly to: string;
  readonly exact: boolean;
  /** Delete the keys of `from`. */
  readonly renames: boolean;
  /** Delete the keys of `to` that `from` does not have. */
  readonly deletes: boolean;
  /** Called with each key that is not written, because its source has a lease. */
  leftOut(key: Uint8Array): void;
}

/** Returns whether the operands select common keys, so that the copy would be part of its source. */
export function overlap(from: string, to: string, exact: boolean): boolean {
  return exact ? from === to : from.startsWith(to) || to.startsWith(from);
}

/** Compares keys with what they are after a copy or a rename. `compared` has the operand of each selector. */
export function copyComparison(
  client: Client,
  { from, to, exact, renames, deletes, leftOut }: CopyRequest,
): Comparison<StoredPair> & { readonly compared: readonly string[] } {
  const selectorOf = (key: string) => (exact ? { key } : { prefix: key });
  const source = bytesOfText(from);
  const isSource = (key: Uint8Array): boolean =>
    renames && compareBytes(source, exact ? key : key.subarray(0, source.length)) === 0;
  const compared = renames ? [from, to].sort(inByteOrder) : [to];
  return {
    compared,
    selectors: compared.map(selectorOf),
    target: new StoredKeys(client, {
      selector: selectorOf(from),
      revision: 0,
      moved: { from, to },
    }),
    includes: ({ type, current, target }) => {
      if (type === 'delete') return isSource(current.keyBytes) ? current.lease === '0' : deletes;
      if (target.lease === '0') return true;
      // The key of a process would stay for ever without its lease.
      leftOut(target.key);
      return false;
    },
  };
}

function inByteOrder(one: string, other: string): number {
  return compareBytes(bytesOfText(one), bytesOfText(other));
}
