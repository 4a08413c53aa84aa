import type { LockHolder } from '@lockstep/locks';
import { printable } from '../framework/index.ts';

/** Returns a holder's display name, escaped because any client can put control characters in it. */
export function holderName(
  holder: Pick<LockHolder, 'identity' | 'process' | 'lease' | 'blocked'>,
): string {
  const { identity, process, lease } = holder;
  const name = identity || process;
  return (
    (name ? printable(Buffer.from(name)) : `the owner of lease ${lease}`) + blockRemark(holder)
  );
}

/** Returns a holder's name for a table cell, or '' if it has none. */
export function holderCell(holder: Pick<LockHolder, 'identity' | 'process' | 'blocked'>): string {
  return printable(Buffer.from(holder.identity || (holder.process ?? ''))) + blockRemark(holder);
}

/** Returns a remark to append to a holder's name, or '' unless its event loop is blocked. */
function blockRemark({ blocked }: Pick<LockHolder, 'blocked'>): string {
  if (blocked === undefined) return '';
  const seconds = Math.max(0, Math.round((Date.now() - blocked.since.getTime()) / 1_000));
  return ` (event loop blocked for ${seconds} s${blocked.isWithinMaxMs ? ', within maxMs' : ''})`;
}
