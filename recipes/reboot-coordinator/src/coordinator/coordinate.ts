import type { Client } from '@lockstep/client';
import { LinkedController } from '@lockstep/client/internal';
import { FleetKeys } from '../policy/records/keys.ts';
import { FleetClock } from '../store/fleet-clock.ts';
import { Coordinator, type CoordinatorOptions } from './coordinator.ts';
import { candidateMetadata } from './coordinator-state.ts';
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
  const { signal, onTrouble } = options;
  const clock = new FleetClock(client);
  while (!signal.aborted) {
    await clock.sync({ signal }).catch(() => {});
    if (clock.error !== undefined)
      onTrouble?.(`this machine's clock is ${clock.error}; synchronize it`);
    await runCandidacy(client, options, clock);
  }
}

/**
 * Stays in the election with one priority. Ends when the clock becomes right or wrong, the
 * messenger fails, or a better candidate should take over.
 */
async function runCandidacy(
  client: Client,
  options: CoordinateOptions,
  clock: FleetClock,
): Promise<void> {
  const { priority = 0, messenger } = options;
  const { coordinator: name } = new FleetKeys(options.fleet);
  const { error } = clock;
  const candidacy = new LinkedController(options.signal);
  const { signal } = candidacy;
  const withdraw = (): void => candidacy.abort();
  const rank = error === undefined ? priority + priorityBoost : wrongClockPriority;
  const checking = clock.keep(signal, async () => {
    if ((clock.error === undefined) !== (error === undefined)) withdraw();
  });
  const serveTerm = async (term: AbortSignal): Promise<void> => {
    const lookout = new LinkedController(term);
    const resigning = waitForSuccessor(client, name, {
      priority: rank,
      signal: lookout.signal,
    }).then(() => {
      if (!lookout.signal.aborted) withdraw();
    });
    await new Coordinator(client, options).run(term).finally(() => lookout.abort());
    await resigning;
  };
  let sending: Promise<void> | undefined;
  try {
    await waitToCampaign(client, name, { priority: rank, signal });
    sending = messenger?.run(signal);
    sending?.catch(withdraw);
    const metadata = candidateMetadata(error);
    await whileElected(client, name, { ...options, priority: rank, signal, metadata }, serveTerm);
  } finally {
    withdraw();
    await Promise.all([checking, sending]);
  }
}
