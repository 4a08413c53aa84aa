import type { HostStatus } from '../policy/diagnosis/status.ts';
import { type HostState, hostStates } from '../policy/records/record-types.ts';

/**
 * Badges that a host can have in addition to its state. A `HostSign` is either a state or one of
 * these.
 */
const hostMarks = ['absent', 'paused', 'quarantined'] as const;
export type HostMark = (typeof hostMarks)[number];
export type HostSign = HostState | HostMark;

export const hostSigns: readonly HostSign[] = [...hostStates, ...hostMarks];

export function signText(sign: HostSign): string {
  return sign === 'absent' ? 'agent not connected' : sign;
}

export function marksOf(host: HostStatus): readonly HostMark[] {
  const { state, paused, isQuarantined } = host;
  // A rebooting host is expected to be away until it becomes overdue.
  const isAbsent = !host.isAlive && state !== 'rebooting';
  if (!isAbsent && paused === undefined && !isQuarantined) return noMarks;
  return [
    ...(isAbsent ? (['absent'] as const) : []),
    ...(paused === undefined ? [] : (['paused'] as const)),
    ...(isQuarantined ? (['quarantined'] as const) : []),
  ];
}

const noMarks: readonly HostMark[] = [];
