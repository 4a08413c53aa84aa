import type { LockHolder } from '@lockstep/locks';
import { printable } from '../framework/index.ts';

/** Escapes the name, because any client can write control characters into it. */
export function holderName({
  identity,
  process,
  lease,
}: Pick<LockHolder, 'identity' | 'process' | 'lease'>): string {
  const name = identity || process;
  return name ? printable(Buffer.from(name)) : `the owner of lease ${lease}`;
}

/** Returns the cell of a table. */
export function holderCell({
  identity,
  process = '',
}: Pick<LockHolder, 'identity' | 'process'>): string {
  return printable(Buffer.from(identity || process));
}
