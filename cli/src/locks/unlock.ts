import type { Client } from '@lockstep/client';
import type { FreeOutcome, LockHolder } from '@lockstep/locks';
import {
  exitCodes,
  type Io,
  isAffirmed,
  ourIdentity,
  printableText,
  verb,
  warn,
  wholeNumber,
  withClient,
} from '../shell/index.ts';
import { holderName } from './holder-name.ts';

export const unlock = verb({
  usage: 'unlock <name>',
  summary: 'take a lock from a holder that is stuck',
  description:
    'Shows the holder of a lock or a permit, asks, and takes the lock from this holder and ' +
    'from no later one. The holder is told first. The next one starts when the holder has ' +
    'stopped, or after its TTL. A holder that has not stopped by then may still work: only ' +
    'fencing tokens protect against it.',
  options: {
    '--holder <token>': 'free only the holder with this fencing token; needed if there are several',
    '--yes': 'do not ask',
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
        return { json, text: `${title} is free\n`, warnings: await leadersNamed(client, name) };
      }
      const [holder, another] = holders.filter((one) => token === undefined || one.token === token);
      if (holder === undefined || (another !== undefined && token === undefined)) {
        const why =
          holder === undefined
            ? `has no holder with the token ${token}`
            : 'has several holders; choose one with --holder';
        warn(io, [`${title} ${why}:`, ...holders.map((one) => `  ${describe(one)}`)].join('\n'));
        return exitCodes.refused;
      }
      if (!(await isConfirmed(io, title, holder, options.yes === true))) return exitCodes.refused;
      const onTold = (waitMs: number): void =>
        warn(
          io,
          `the holder was told to stop, and has ${waitMs / 1_000} s; if this command ends before, it may keep the lock`,
        );
      const outcome = await freeLock(client, holder, { by: ourIdentity(), onTold });
      return {
        json: { name, holder, outcome },
        text: `${holderName(holder)} ${outcomes[outcome]}\n`,
      };
    });
  },
});

const outcomes: Readonly<Record<FreeOutcome, string>> = {
  gone: 'had left already; nothing was changed',
  stopped: 'has stopped, and holds the lock no more',
  removed: 'holds the lock no more, but may still work: stop that process',
};

/** A mutex, a readers-writer lock and a semaphore can have the same name. */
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
        // The key of the limit may also be a setting of another program.
        if (error instanceof NoLimitError || error instanceof InvalidError) return [];
        throw error;
      },
    ),
  ]);
  return [...(holder === undefined ? [] : [holder]), ...holders, ...permits];
}

/** Returns a warning for an election or a job of this name, which the user may have meant. */
async function leadersNamed(client: Client, name: string): Promise<string[]> {
  const { inspectElection } = await import('@lockstep/election');
  // The user of a lock may lack the right to read these keys.
  const leader = (await inspectElection(client, name).catch(() => undefined))?.leader;
  if (leader === undefined) return [];
  return [
    `a job or an election of this name is led by ${holderName(leader)}; "unlock" frees only locks, so restart that process if it is stuck`,
  ];
}

function describe(holder: LockHolder): string {
  const { identity, process, token, since } = holder;
  const where =
    process === undefined || identity === '' || identity.endsWith(process)
      ? ''
      : ` (${printableText(process)})`;
  const asked =
    since === undefined || Number.isNaN(since.getTime()) ? '' : `, asked at ${since.toISOString()}`;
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
      ? 'It is another program or version 1.0, which cannot be told first: it may still work when the next holder starts.'
      : 'It is told to stop. If it has not stopped after its TTL, it may still work when the next holder starts.';
  warn(io, `${title} is held by ${describe(holder)}\n  ${risk}`);
  if (yes) return true;
  if (io.stdin.isTTY === true && (await isAffirmed(io, 'Take the lock from this holder?')))
    return true;
  const how =
    io.stdin.isTTY === true
      ? ''
      : `: to take the lock from this holder, add --holder ${holder.token} --yes`;
  warn(io, `nothing was changed${how}`);
  return false;
}
