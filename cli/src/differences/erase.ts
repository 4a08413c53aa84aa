import { setTimeout } from 'node:timers/promises';
import { type Client, KeyHistory, LockstepError, Maintenance, Members } from '@lockstep/client';
import { counted, json, refuseTable } from '../output/format.ts';
import { printableText } from '../output/printable.ts';
import { withClient } from '../shell/client.ts';
import type { Context } from '../shell/context.ts';
import { exitCodes, UsageError } from '../shell/failure.ts';
import { print, warn } from '../shell/io.ts';
import { isAffirmed } from '../shell/question.ts';

export interface EraseOptions {
  readonly prefix?: boolean;
  readonly yes?: boolean;
}

/** The members archive an hour of history, and then write a whole snapshot. */
const workMsMax = 300_000;

/** `erase KEY`: removes the past of keys, and waits until no member has it on its disk. */
export async function erase(context: Context, key: string, options: EraseOptions): Promise<number> {
  const { io, output } = context;
  refuseTable(context, 'erase');
  if (key === '') throw new UsageError('the key is empty; name a key, or a prefix with --prefix');
  const selector = options.prefix === true ? { prefix: key } : { key };
  const what = `${options.prefix === true ? 'all keys that begin with ' : ''}${printableText(key)}`;
  if (options.yes !== true) {
    if (io.stdin.isTTY !== true)
      throw new UsageError('nothing was erased; this cannot be undone, so add --yes');
    if (!(await isAffirmed(io, `Erase the earlier values of ${what} for good?`)))
      return exitCodes.refused;
  }
  return withClient(context, async (client) => {
    const history = new KeyHistory(client);
    const { events } = await history.changes(selector, { limit: 1, keysOnly: true });
    if (events.length === 0)
      warn(io, `the store knows no value of ${what}; its files are cleared all the same`);
    const { header, index } = await history
      .erase(selector, { timeoutMs: workMsMax })
      .catch(explain);
    const { count } = await client.range(selector, { countOnly: true });
    const pending = await uncleanMembers(client, index);
    const stays = count === 0 ? '' : `; the current value of ${counted(count, 'key')} stays`;
    await print(
      io,
      output === 'json'
        ? json({ header, pending })
        : `erased the earlier values of ${what}${stays}\n`,
    );
    if (pending.length === 0) return exitCodes.ok;
    warn(
      io,
      `the disk of ${pending.map(printableText).join(', ')} may still have them: each member clears its disk as soon as it runs and has caught up`,
    );
    return exitCodes.unknownOutcome;
  });
}

function explain(error: unknown): never {
  const code = error instanceof LockstepError ? error.code : undefined;
  if (code !== 'unknown_method' && code !== 'cluster_too_old') throw error;
  throw new Error(
    'nothing was erased: this needs version 1.1 on all members and gateways, and cluster version 6',
  );
}

/** Waits for the members that answer. Returns the names of those that have not confirmed a clean disk. */
async function uncleanMembers(client: Client, index: number): Promise<string[]> {
  const maintenance = new Maintenance(client);
  const members = await new Members(client).list();
  const isClean = async (address: string): Promise<boolean> => {
    // A gateway hides the addresses.
    if (address === '') return false;
    for (const until = Date.now() + workMsMax; Date.now() < until; await setTimeout(200)) {
      const status = await maintenance.status(members.length === 1 ? undefined : address);
      if (status.appliedIndex >= index && status.isErasing !== true) return true;
      if (status.leaderId === null) return false;
    }
    return false;
  };
  const names = members.map(async ({ name, peerAddress, clientAddress }) =>
    (await isClean(clientAddress).catch(() => false)) ? [] : [name || peerAddress],
  );
  return (await Promise.all(names)).flat();
}
