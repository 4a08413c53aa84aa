/** What the candidates for coordinator report about themselves, and what readers make of it. */
import { type CallOptions, type Client, DeniedError, Maintenance } from '@lockstep/client';
import { Election, type ElectionCandidate } from '@lockstep/election';
import type { FleetStore } from '../store/fleet-store.ts';

/** The metadata key under which an election candidate reports that its clock is wrong. */
const clockErrorKey = 'clockError';
/**
 * Candidate metadata that advertises which settings and operator requests it supports. Increase
 * `level` when adding new ones.
 */
const capabilities = { level: '5' };

/** @param clockError how this machine's clock is wrong, if it is. */
export function candidateMetadata(clockError: string | undefined): Record<string, string> {
  return { ...capabilities, ...(clockError === undefined ? {} : { [clockErrorKey]: clockError }) };
}

function isOutdated({ metadata }: ElectionCandidate): boolean {
  return Number(metadata.level ?? 0) < Number(capabilities.level);
}

export interface CoordinatorState {
  readonly isRunning: boolean;
  /** Why the coordinator cannot tell whether windows are open. */
  readonly clockFault?: string | undefined;
  /**
   * Warnings about candidates with a skewed clock, a coordinator that runs an older version, and a
   * full store.
   */
  readonly warnings: readonly string[];
}

/**
 * Reads which process coordinates a fleet. @throws any client error, except for a missing
 * permission.
 */
export async function readCoordination(
  { client, keys, clock }: Pick<FleetStore, 'client' | 'keys' | 'clock'>,
  call: CallOptions = {},
): Promise<CoordinatorState> {
  try {
    const candidates = await new Election(client, keys.coordinator).candidates(call);
    const errorOf = ({ identity, metadata }: ElectionCandidate): string | undefined => {
      const { [clockErrorKey]: error } = metadata;
      return error && `the clock on ${identity === '' ? 'a coordinator' : identity} is ${error}`;
    };
    const leader = candidates.find(({ inOffice }) => inOffice);
    const error = leader && errorOf(leader);
    const isOld = leader !== undefined && isOutdated(leader);
    const old = `the coordinator on ${leader?.identity} is running an older version, so newer settings, requests and rules have no effect until you restart its lockstep-reboot-agent or "lockstep reboot serve"`;
    // Without an elected leader, use this process's clock: a program may run a Coordinator without
    // an election, probably on the same clock.
    const fault =
      leader === undefined ? clock.fault : error && `${error}, and that host is the coordinator`;
    return {
      isRunning: leader !== undefined,
      clockFault: fault,
      warnings: [
        ...candidates.map(errorOf),
        isOld ? old : undefined,
        await storeFullWarning(client, call),
      ].filter((text) => text !== undefined),
    };
  } catch (error) {
    if (error instanceof DeniedError) return { isRunning: true, warnings: [] };
    throw error;
  }
}

export async function storeFullWarning(
  client: Client,
  call: CallOptions,
): Promise<string | undefined> {
  // Ignore errors, because the warning is only a hint and some users lack permission to read
  // alarms.
  const { alarms = [] } = await new Maintenance(client).alarms(call).catch(() => ({ alarms: [] }));
  if (!alarms.some(({ alarm }) => alarm === 'nospace')) return undefined;
  return 'the store is full, so agents cannot connect or report and this status is out of date; see "lockstep alarm list"';
}
