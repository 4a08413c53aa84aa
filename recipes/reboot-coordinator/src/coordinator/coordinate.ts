import { type CallOptions, type Client, DeniedError, Maintenance } from '@lockstep/client';
import { LinkedController } from '@lockstep/client/internal';
import { Election, type ElectionCandidate } from '@lockstep/election';
import { FleetKeys } from '../policy/records/keys.ts';
import { FleetClock } from '../store/fleet-clock.ts';
import type { FleetStore } from '../store/fleet-store.ts';
import { Coordinator, type CoordinatorOptions } from './coordinator.ts';
import { priorityBoost, waitForSuccessor, waitToCampaign } from './election-candidates.ts';
import { type ElectedOptions, whileElected } from './while-elected.ts';

export interface CoordinateOptions extends CoordinatorOptions, Omit<ElectedOptions, 'metadata'> {
  /**
   * Sends the fleet's notifications while this process is a candidate. Pass a `Messenger` from the
   * `node` entry point.
   */
  readonly messenger?: { run(signal: AbortSignal): Promise<void> } | undefined;
}

/** The election priority of a candidate with a wrong clock, which is lower than any other. */
const wrongClockPriority = -1_000_000_000;

/**
 * Runs a coordinator whenever this process is the elected leader. Every host in a fleet can call
 * this: only a few become candidates, and only the leader watches all records. The election merely
 * reduces load, as running several coordinators is also safe.
 *
 * The leader resigns in favor of a higher-priority candidate. A candidate with a skewed clock
 * cannot tell whether windows are open, so it gets the lowest priority.
 * @throws ClosedError when the client is closed. Never throws the signal's abort reason.
 */
export async function coordinate(client: Client, options: CoordinateOptions): Promise<void> {
  const { signal, priority = 0, onTrouble, messenger } = options;
  const { coordinator: name } = new FleetKeys(options.fleet);
  const clock = new FleetClock(client);
  while (!signal.aborted) {
    await clock.sync({ signal }).catch(() => {});
    const { error } = clock;
    if (error !== undefined) onTrouble?.(`this machine's clock is ${error}; synchronize it`);
    const over = new LinkedController(signal);
    const until = over.signal;
    const rank = error === undefined ? priority + priorityBoost : wrongClockPriority;
    const own = { priority: rank, signal: until };
    const checking = clock.keep(until, async () => {
      if ((clock.error === undefined) !== (error === undefined)) over.abort();
    });
    const metadata = {
      ...capabilities,
      ...(error === undefined ? {} : { [clockErrorKey]: error }),
    };
    let sending: Promise<void> | undefined;
    try {
      await waitToCampaign(client, name, own);
      sending = messenger?.run(until);
      sending?.catch(() => over.abort());
      await whileElected(client, name, { ...options, ...own, metadata }, async (term) => {
        const ended = new LinkedController(term);
        const { signal } = ended;
        const resigning = waitForSuccessor(client, name, { ...own, signal }).then(() => {
          if (!signal.aborted) over.abort();
        });
        await new Coordinator(client, options).run(term).finally(() => ended.abort());
        await resigning;
      });
    } finally {
      over.abort();
      await Promise.all([checking, sending]);
    }
  }
}

/** The metadata key under which an election candidate reports that its clock is wrong. */
const clockErrorKey = 'clockError';
/**
 * Candidate metadata that advertises which settings and operator requests it supports. Increase
 * `level` when adding new ones.
 */
const capabilities = { level: '5' };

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
