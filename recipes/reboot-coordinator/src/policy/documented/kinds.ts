/** The documented spellings of kinds, which appear in JSON, metrics, FleetLock responses and IDs. */
import { respellWord } from '../records/respell.ts';

export const waitKindWords = { halted: 'breaker_open', unhealthy: 'red' } as const;

export const problemKindWords = {
  halted: 'breaker-open',
  unhealthy: 'red',
  'version-blocked': 'version-stopped',
} as const;

export function documentedWaitKind(kind: string | undefined): string | undefined {
  return kind && respellWord(kind, waitKindWords);
}

export function documentedProblemKind(kind: string): string {
  return respellWord(kind, problemKindWords);
}
