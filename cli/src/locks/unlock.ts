import type { Client } from '@lockstep/client';
import type { FreeOutcome, LockHolder } from '@lockstep/locks';
import {
  askYesNo,
  defaultIdentity,
  defineCommand,
  exitCodes,
  type Io,
  printableText,
  warn,
  wholeNumber,
  withClient,
} from '../framework/index.ts';
import { holderName } from './holder-name.ts';

export const unlock = defineCommand({
  usage: 'unlock <name>',
  summary: 'force a stuck holder to release a lock',
  description:
    'Shows who holds a lock or permit and, after you confirm, revokes it from that holder only, ' +
    'never from a later one. The holder is asked to stop first, and the next waiter proceeds ' +
    'once the holder has stopped or its TTL has passed. A holder that has not stopped by then ' +
    'may still be running, and only fencing tokens protect against that.',
  options: {
    '--holder <token>':
      'revoke only from the holder with this fencing token; required if there are several holders',
    '--yes': 'do not ask for confirmation',
  },
  examples: `
lockstep unlock nightly
# in a script, with the token from "lockstep inspect lock nightly"
lockstep unlock nightly --holder 42 --yes`,
  async run(context, { name, ...options }) {
    const { checkedName } = await import('@lockstep/locks/internal/name');
    const { freeLock } = await import('@lockstep/locks');
    checkedName(name);
    const token =
      options.holder === undefined ? undefined : wholeNumber(options.holder, '--holder', 1);
    const { io } = context;
    const title = `the lock "${printableText(name)}"`;
    return withClient(context, async (client) => {
      const holders = await holdersOf(client, name);
      if (holders.length === 0) {
        const json = { name, holder: null, outcome: 'free' };
        return { json, text: `${title} is free\n`, warnings: await sameNameWarnings(client, name) };
      }
      const [holder, another] = holders.filter((one) => token === undefined || one.token === token);
      if (holder === undefined || (another !== undefined && token === undefined)) {
        const why =
          holder === undefined
            ? `has no holder with token ${token}`
            : 'has several holders; choose one with --holder';
        warn(io, [`${title} ${why}:`, ...holders.map((one) => `  ${describe(one)}`)].join('\n'));
        return exitCodes.refused;
      }
      if (!(await isConfirmed(io, title, holder, options.yes === true))) return exitCodes.refused;
      const onTold = (waitMs: number): void =>
        warn(
          io,
          `asked the holder to stop within ${waitMs / 1_000} s; if you interrupt this command before then, the holder may keep the lock`,
        );
      const outcome = await freeLock(client, holder, { by: defaultIdentity(), onTold });
      return {
        json: { name, holder, outcome },
        text: `${holderName(holder)} ${outcomes[outcome]}\n`,
      };
    });
  },
});

const outcomes: Readonly<Record<FreeOutcome, string>> = {
  gone: 'had already released the lock; nothing was changed',
  stopped: 'has stopped and no longer holds the lock',
  removed: 'no longer holds the lock but may still be running: stop that process',
};

/**
 * Returns the holders of the mutex, read-write lock and semaphore with this name, which can all
 * coexist.
 */
async function holdersOf(client: Client, name: string): Promise<readonly LockHolder[]> {
  const { InvalidError } = await import('@lockstep/client');
  const { inspectMutex, inspectRwLock, inspectSemaphore, NoLimitError } = await import(
    '@lockstep/locks'
  );
  const [{ holder }, { holders }, permits] = await Promise.all([
    inspectMutex(client, name),
    inspectRwLock(client, name),
    inspectSemaphore(client, name).then(
      (state) => state.holders,
      (error: unknown) => {
        // There is no such semaphore: its limit key is missing, or is really another program's
        // setting.
        if (error instanceof NoLimitError || error instanceof InvalidError) return [];
        throw error;
      },
    ),
  ]);
  return [...(holder === undefined ? [] : [holder]), ...holders, ...permits];
}

/** Returns a warning for an election or a job of this name, which the user may have meant. */
async function sameNameWarnings(client: Client, name: string): Promise<string[]> {
  const { inspectElection } = await import('@lockstep/election');
  const { claimHolderOf, claimText } = await import('@lockstep/election/internal');
  const advice = '"unlock" only releases locks, so restart that process if it is stuck';
  // Ignore errors, because the user may have access to the lock but not to job or election keys.
  const blockedBy = await claimHolderOf(client, name, {}).catch(() => undefined);
  if (blockedBy !== undefined)
    return [
      `a job with this name is blocked because ${printableText(claimText(blockedBy))}; ${advice}`,
    ];
  const leader = (await inspectElection(client, name).catch(() => undefined))?.leader;
  if (leader === undefined) return [];
  return [`a job or election with this name is led by ${holderName(leader)}; ${advice}`];
}

function describe(holder: LockHolder): string {
  const { identity, process, token, since } = holder;
  const where =
    process === undefined || identity === '' || identity.endsWith(process)
      ? ''
      : ` (${printableText(process)})`;
  const asked =
    since === undefined || Number.isNaN(since.getTime())
      ? ''
      : `, requested at ${since.toISOString()}`;
  return `${holderName(holder)}${where}, token ${token}${asked}`;
}

async function isConfirmed(
  io: Io,
  title: string,
  holder: LockHolder,
  yes: boolean,
): Promise<boolean> {
  const risk =
    holder.process === undefined
      ? 'The holder is a different program, so it cannot be asked to stop and may still be running when the next holder starts.'
      : 'The holder will be asked to stop. If it has not stopped within its TTL, it may still be running when the next holder starts.';
  warn(io, `${title} is held by ${describe(holder)}\n  ${risk}`);
  if (yes) return true;
  if (io.stdin.isTTY === true && (await askYesNo(io, 'Revoke the lock from this holder?')))
    return true;
  const how =
    io.stdin.isTTY === true
      ? ''
      : `; to revoke the lock from this holder, add --holder ${holder.token} --yes`;
  warn(io, `nothing was changed${how}`);
  return false;
}
