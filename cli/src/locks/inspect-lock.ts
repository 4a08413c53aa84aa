import type { LeaseInfo } from '@lockstep/client';
import {
  checkedName,
  type LockHolder,
  type LockQueue,
  inspectMutex as queueOf,
} from '@lockstep/locks';
import { json } from '../output/format.ts';
import { printable } from '../output/printable.ts';
import { table } from '../output/table.ts';
import { withClient } from '../shell/client.ts';
import type { Context } from '../shell/context.ts';
import { exitCodes } from '../shell/failure.ts';
import { print } from '../shell/io.ts';
import { holderCell, holderName } from './holder-name.ts';

/** Undefined if there is no holder, or its lease has just expired. */
type LeaseTimes = Pick<LeaseInfo, 'ttl' | 'grantedTtl'> | undefined;

export async function inspectLock(context: Context, name: string): Promise<number> {
  checkedName(name);
  const { io, output } = context;
  const [queue, leaseTimes] = await withClient(context, async (client) => {
    const queue = await queueOf(client, name);
    const { holder } = queue;
    const leaseTimes =
      holder === undefined ? undefined : await client.leases.timeToLive(holder.lease);
    return [queue, leaseTimes] as const;
  });
  if (output === 'json') await print(io, json(reply(name, queue, leaseTimes)));
  else if (output === 'table') await print(io, await table(io, head, rows(queue, leaseTimes)));
  else await print(io, sentences(name, queue, leaseTimes));
  return exitCodes.ok;
}

function reply(name: string, { holder, waiting }: LockQueue, leaseTimes: LeaseTimes): object {
  const { ttl, grantedTtl } = leaseTimes ?? {};
  return { name, holder: holder === undefined ? null : { ...holder, ttl, grantedTtl }, waiting };
}

const head = ['place', 'identity', 'token', 'lease', 'remaining'];

function rows({ holder, waiting }: LockQueue, leaseTimes: LeaseTimes): string[][] {
  if (holder === undefined) return [['free', '', '', '', '']];
  const row = (place: string, one: LockHolder, remaining: string): string[] => [
    ...[place, holderCell(one), String(one.token)],
    ...[one.lease, remaining],
  ];
  return [
    row('holder', holder, leaseTimes === undefined ? '' : `${leaseTimes.ttl} s`),
    ...waiting.map((one, at) => row(String(at + 1), one, '')),
  ];
}

function sentences(name: string, { holder, waiting }: LockQueue, leaseTimes: LeaseTimes): string {
  const shown = quoted(name);
  if (holder === undefined) return `the lock ${shown} is free\n`;
  const rows = [
    `the lock ${shown} is held by ${holderName(holder)}`,
    `  token ${holder.token}, ${leaseOf(holder, leaseTimes)}`,
    ...(waiting.length === 0 ? [] : [`${waiting.length} waiting, next first:`]),
    ...waiting.map((one) => `  ${holderName(one)}, token ${one.token}, lease ${one.lease}`),
  ];
  return `${rows.join('\n')}\n`;
}

function leaseOf({ lease }: LockHolder, leaseTimes: LeaseTimes): string {
  if (leaseTimes === undefined) return `lease ${lease}, which has just ended`;
  return `lease ${lease}, which lives for ${leaseTimes.ttl} s of ${leaseTimes.grantedTtl} s if it is not renewed`;
}

function quoted(name: string): string {
  return `"${printable(Buffer.from(name))}"`;
}
