/**
 * Runs in the guardian process after a lock holder has died, to implement `releaseOnDeath`. If
 * anything fails here, the leases still expire.
 */
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../base/error-message.ts';
import { Client } from '../core/client.ts';
import { wireOf } from '../core/client-internals.ts';
import { LeaseNotFoundError } from '../errors/errors.ts';
import { untilGone } from '../runtime/process-table-node.ts';
import type { GuardedLease } from '../session/guardian-types.ts';
import { type Instructions, parseInstructions } from './instructions-node.ts';
import { killWorkload, locateCommand } from './orphan-processes-node.ts';

/**
 * The time limit for each cleanup step. It is short because a supervisor may wait for the guardian
 * before restarting the holder.
 */
const waitMsMax = 5_000;
/** The delay before also trying the next member, because a frozen member never returns an error. */
const nextMemberMs = 150;

/**
 * Ends the holder's work, revokes its leases, and exits.
 * @param input the instructions; by default, they are read until standard input closes.
 */
export async function actAfterDeath(input?: string): Promise<never> {
  const instructions = parseInstructions(input ?? (await text(process.stdin)));
  if (instructions === undefined) process.exit(0);
  try {
    await stopWorkload(instructions);
    await revokeAll(instructions);
    process.exit(0);
  } catch (error) {
    const why = messageOf(error instanceof AggregateError ? error.errors[0] : error);
    const locks = `the locks held by process ${instructions.pids.holder}`;
    console.error(`lockstep: ${locks} will not be released until their TTL expires: ${why}`);
    process.exit(1);
  }
}

async function stopWorkload(instructions: Instructions): Promise<void> {
  const known = { ...instructions, work: await locateCommand(instructions) };
  let survivor: string | undefined = 'its work';
  const isAlive = async (): Promise<boolean> => {
    // Scan twice, because a single scan can miss a process that forks and exits meanwhile.
    survivor = (await killWorkload(known)) ?? (await killWorkload(known));
    return survivor !== undefined;
  };
  if (!(await untilGone(isAlive, waitMsMax))) throw new Error(`${survivor} may still be running`);
}

async function revokeAll({ endpoints, credentials, leases }: Instructions): Promise<void> {
  const options = { ...credentials, learnEndpoints: false, callTimeoutMs: waitMsMax };
  const clients = endpoints.map((endpoint) => new Client({ ...options, endpoints: endpoint }));
  const revoke = async ({ leaseId: id, handoverDelayMs }: GuardedLease): Promise<void> => {
    await sleep(handoverDelayMs);
    const attempts = clients.map(async (client, at) => {
      await sleep(at * nextMemberMs);
      try {
        // Revoking is idempotent, so the call can be retried like a read.
        await wireOf(client).requests.call('lease.revoke', { id }, {}, false);
      } catch (error) {
        if (!(error instanceof LeaseNotFoundError)) throw error;
      }
    });
    await Promise.any(attempts);
  };
  for (const result of await Promise.allSettled(leases.map(revoke)))
    if (result.status === 'rejected') throw result.reason;
}
