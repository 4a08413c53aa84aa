import type { LockHolder } from '@lockstep/locks';
import { printable } from '../framework/index.ts';

/** Returns a holder's display name, escaped because any client can put control characters in it. */
export function holderName({
  identity,
  process,
  lease,
}: Pick<LockHolder, 'identity' | 'process' | 'lease'>): string {
  const name = identity || process;
  return name ? printable(Buffer.from(name)) : `the owner of lease ${lease}`;
}

/** Returns a holder's name for a table cell, or '' if it has none. */
export function holderCell({
  identity,
  process = '',
}: Pick<LockHolder, 'identity' | 'process'>): string {
  return printable(Buffer.from(identity || process));
}
