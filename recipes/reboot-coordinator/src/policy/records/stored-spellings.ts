/**
 * The field names that all releases store, where they differ from the code's. They cannot change,
 * because other versions read the same records.
 */
import type { HostRecord, ManualReboot } from './record-types.ts';
import { bothWays, type Respelled, respell } from './respell.ts';

export const hostSpellings = bothWays({
  slot: {
    name: 'grant',
    fields: {
      wasUnhealthy: 'wasRed',
      needsRecheck: 'needsVerdict',
      recheck: 'verdict',
      drained: { fields: { isUnhealthy: 'isRed' } },
      wait: { fields: { isUnhealthy: 'isRed' } },
    },
  },
  whyUnhealthy: 'unfit',
  unhealthySince: 'unfitSince',
  unhealthyCause: 'unfitCause',
  healthyIn: 'provenIn',
  patchIssue: 'unknownNeed',
  canaryPeriod: { name: 'trying', fields: { unhealthySince: 'redSince' } },
  lastRun: { fields: { slotId: 'grant' } },
} as const);

const manualRebootSpellings = bothWays({ isForUnhealthyHost: 'isForRedHost' } as const);

export type StoredHost = Respelled<HostRecord, typeof hostSpellings>;
export type StoredManualReboot = Respelled<ManualReboot, typeof manualRebootSpellings>;

export function hostJson(record: HostRecord): string {
  return JSON.stringify(respell(record, hostSpellings));
}

export function hostFromStored(stored: StoredHost): HostRecord {
  return respell(stored, hostSpellings) as HostRecord;
}

export function manualRebootJson(request: ManualReboot): string {
  return JSON.stringify(respell(request, manualRebootSpellings));
}

export function manualRebootFromStored(stored: StoredManualReboot): ManualReboot {
  return respell(stored, manualRebootSpellings) as ManualReboot;
}
