import type { LeaseInfo } from '@lockstep/client';
import type {
  LockHolder,
  LockQueue,
  PermitHolder,
  RwLockHolder,
  SemaphoreState,
} from '@lockstep/locks';
import { defineCommand, group, printable, type Table, withClient } from '../framework/index.ts';
import { holderCell, holderName } from './holder-name.ts';
import { inspectElection } from './inspect-election.ts';

export const inspect = group({
  name: 'inspect',
  summary: 'show holders and waiters of locks, semaphores and elections',
  description:
    'Shows who holds a lock, a semaphore permit or leadership, and who is waiting for it.',
  commands: [
    defineCommand({
      usage: 'lock [name]',
      summary: "list active locks, or show a lock's holder and waiters",
      description:
        'Prints the lock holder with its fencing token and lease, followed by the waiters in ' +
        'queue order. Without a name, lists the active locks, semaphores and elections that you ' +
        'have permission to read.',
      examples: `
lockstep inspect lock
lockstep inspect lock nightly
lockstep inspect lock nightly --output table`,
      table: true,
      async run(context, { name }) {
        if (name === undefined) {
          const { listActiveLocks } = await import('./active-locks.ts');
          return withClient(context, (client) => listActiveLocks(context, client));
        }
        const { checkedName } = await import('@lockstep/locks/internal/name');
        const { inspectMutex } = await import('@lockstep/locks');
        checkedName(name);
        return withClient(context, async (client) => {
          const queue = await inspectMutex(client, name);
          const { holder, waiting } = queue;
          const times = holder && (await client.leases.timeToLive(holder.lease));
          const { ttl, grantedTtl } = times ?? {};
          return {
            json: {
              name,
              holder: holder === undefined ? null : { ...holder, ttl, grantedTtl },
              waiting,
            },
            text: () => lockLines(name, queue, times),
            table: () => lockTable(queue, times),
          };
        });
      },
    }),
    defineCommand({
      usage: 'rwlock <name>',
      summary: "show a read-write lock's holders and waiters",
      description:
        'Prints the readers or the writer holding a read-write lock, followed by the waiters in ' +
        'queue order.',
      examples: 'lockstep inspect rwlock catalog',
      table: true,
      async run(context, { name }) {
        const { checkedName } = await import('@lockstep/locks/internal/name');
        const { inspectRwLock } = await import('@lockstep/locks');
        checkedName(name);
        const queue = await withClient(context, (client) => inspectRwLock(client, name));
        const isFree = queue.holders.length === 0;
        const how = queue.holders[0]?.mode === 'write' ? 'held for writing:' : 'held for reading:';
        return {
          json: { name, ...queue },
          text: () => [
            `the lock ${quoted(name)} is ${isFree ? 'free' : how}`,
            ...holderLines(queue, mode),
          ],
          table: () => (isFree ? { head: ['place'], rows: [['free']] } : holderTable(queue, mode)),
        };
      },
    }),
    defineCommand({
      usage: 'semaphore <name>',
      summary: "show a semaphore's limit, holders and waiters",
      description:
        'Prints the current and declared limits, the total weight in use, the holders with their ' +
        'weights, and the waiters in queue order.',
      examples: `
lockstep inspect semaphore gpu
lockstep inspect semaphore gpu --output table`,
      table: true,
      async run(context, { name }) {
        const { checkedName } = await import('@lockstep/locks/internal/name');
        const { inspectSemaphore } = await import('@lockstep/locks');
        checkedName(name);
        const state = await withClient(context, (client) => inspectSemaphore(client, name));
        return {
          json: { name, ...state },
          text: () => semaphoreLines(name, state),
          table: () => semaphoreTables(state),
        };
      },
    }),
    inspectElection,
  ],
});

/**
 * The remaining and granted TTL of the holder's lease. Undefined if there is no holder, or its
 * lease has just expired.
 */
type LeaseTimes = Pick<LeaseInfo, 'ttl' | 'grantedTtl'> | undefined;

function lockLines(name: string, { holder, waiting }: LockQueue, times: LeaseTimes): string[] {
  if (holder === undefined) return [`the lock ${quoted(name)} is free`];
  return [
    `the lock ${quoted(name)} is held by ${holderName(holder)}`,
    `  token ${holder.token}, ${leaseOf(holder, times)}`,
    ...(waiting.length === 0 ? [] : [`${waiting.length} waiting, in queue order:`]),
    ...waiting.map((one) => `  ${holderName(one)}, token ${one.token}, lease ${one.lease}`),
  ];
}

function leaseOf({ lease }: LockHolder, leaseTimes: LeaseTimes): string {
  if (leaseTimes === undefined) return `lease ${lease} (just expired)`;
  return `lease ${lease} (expires in ${leaseTimes.ttl} s unless renewed, TTL ${leaseTimes.grantedTtl} s)`;
}

function lockTable({ holder, waiting }: LockQueue, times: LeaseTimes): Table {
  const head = ['place', 'identity', 'token', 'lease', 'remaining'];
  if (holder === undefined) return { head, rows: [['free', '', '', '', '']] };
  const row = (place: string, one: LockHolder, remaining: string): string[] => [
    place,
    holderCell(one),
    String(one.token),
    one.lease,
    remaining,
  ];
  const first = row('holder', holder, times === undefined ? '' : `${times.ttl} s`);
  return { head, rows: [first, ...waiting.map((one, at) => row(String(at + 1), one, ''))] };
}

function semaphoreLines(name: string, state: SemaphoreState): string[] {
  const { limit, declared, inUse, holders } = state;
  const rows = [`semaphore ${quoted(name)}: ${inUse} of ${limit} in use`];
  if (limit === 0) rows.push('  paused: no permits are granted until the limit is raised');
  if (declared !== limit) rows.push(`  resized from the declared limit of ${declared}`);
  if (holders.length > 0) rows.push(`${holders.length} holding:`);
  return [...rows, ...holderLines(state, weight)];
}

function semaphoreTables(state: SemaphoreState): Table[] {
  const { limit, declared, inUse, holders, waiting } = state;
  const head = ['limit', 'declared', 'in use', 'holders', 'waiting'];
  const counts = [limit, declared, inUse, holders.length, waiting.length].map(String);
  const isUnused = holders.length === 0 && waiting.length === 0;
  return [{ head, rows: [counts] }, ...(isUnused ? [] : [holderTable(state, weight)])];
}

interface HolderList<One extends LockHolder> {
  readonly holders: readonly One[];
  readonly waiting: readonly One[];
}

/** The column that differs between kinds of locks: the mode or the weight. */
interface Column<One extends LockHolder> {
  readonly name: string;
  of(one: One): string;
}

const mode: Column<RwLockHolder> = { name: 'mode', of: (one) => one.mode };
const weight: Column<PermitHolder> = { name: 'weight', of: (one) => String(one.weight) };

function holderLines<One extends LockHolder>(
  { holders, waiting }: HolderList<One>,
  { name, of }: Column<One>,
): string[] {
  const line = (one: One): string =>
    `  ${holderName(one)}, ${name} ${of(one)}, token ${one.token}, lease ${one.lease}`;
  return [
    ...holders.map(line),
    ...(waiting.length === 0 ? [] : [`${waiting.length} waiting, in queue order:`]),
    ...waiting.map(line),
  ];
}

function holderTable<One extends LockHolder>(
  { holders, waiting }: HolderList<One>,
  { name, of }: Column<One>,
): Table {
  const row = (place: string, one: One): string[] => [
    place,
    holderCell(one),
    of(one),
    String(one.token),
    one.lease,
  ];
  return {
    head: ['place', 'identity', name, 'token', 'lease'],
    rows: [
      ...holders.map((one) => row('holder', one)),
      ...waiting.map((one, at) => row(String(at + 1), one)),
    ],
  };
}

function quoted(name: string): string {
  return `"${printable(Buffer.from(name))}"`;
}
