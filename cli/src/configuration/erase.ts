import type { Client, KeyHistory, Selector } from '@lockstep/client';
import {
  counted,
  exitCodes,
  isAffirmed,
  printable,
  printableText,
  UsageError,
  verb,
  withClient,
} from '../shell/index.ts';

/** The members archive an hour of history, and then write a whole snapshot. */
const workMsMax = 300_000;

export const erase = verb({
  usage: 'erase <key>',
  summary: 'remove earlier values for good',
  description:
    'Removes the earlier values of a key, such as a leaked secret, from the history, from ' +
    'later backups and from the disks of the members. The current value stays.',
  options: {
    '--prefix': 'erase the earlier values of all keys with this prefix',
    '--yes': 'do not ask',
  },
  help: `
Erasing compacts the store, and each member needs free disk space for a snapshot and a new log file.
The exit code is 1 if the store knows no value of the key, and 3 if a member has not confirmed that
its disk is clean.

The command waits up to five minutes for the members, but cannot ask them through a gateway. The
name of a deleted key is kept. Stored replies that contain the value are erased too: a client that
repeats such a write gets the error reply_evicted, and the write does not run twice.`,
  examples: `
lockstep put app/password new
lockstep erase app/password --yes`,
  async run(context, { key, ...options }) {
    const { io } = context;
    if (key === '') throw new UsageError('the key is empty; name a key, or a prefix with --prefix');
    const selector = options.prefix === true ? { prefix: key } : { key };
    const what = `${options.prefix === true ? 'all keys that begin with ' : ''}${printableText(key)}`;
    if (options.yes !== true) {
      if (io.stdin.isTTY !== true)
        throw new UsageError('nothing was erased; this cannot be undone, so add --yes');
      if (!(await isAffirmed(io, `Erase the earlier values of ${what} for good?`)))
        return exitCodes.refused;
    }
    const { KeyHistory } = await import('@lockstep/client');
    return withClient(context, async (client) => {
      const history = new KeyHistory(client);
      if (options.prefix === true) await refuseNeighbours(history, key);
      const hint =
        options.prefix === true ? '' : ', and --prefix selects all keys that begin with it';
      // The compaction can cost other keys their history.
      if ((await knownKeyIn(history, selector)) === undefined)
        throw new Error(
          `nothing was erased: the store knows no value of ${what}${hint}\n  the files may still have a value that the history has forgotten; to clear them, put a new key, and erase that`,
        );
      const { header, index } = await history
        .erase(selector, { timeoutMs: workMsMax })
        .catch(explain);
      const { count } = await client.range(selector, { countOnly: true });
      const pending = await uncleanMembers(client, index);
      const stays = count === 0 ? '' : `; the current value of ${counted(count, 'key')} stays`;
      const answer = {
        json: { header, pending },
        text: `erased the earlier values of ${what}${stays}\n`,
      };
      if (pending.length === 0) return answer;
      const warning = `the disk of ${pending.map(printableText).join(', ')} may still have them: each member clears its disk as soon as it runs, has caught up and has free space`;
      return { ...answer, warnings: [warning], exitCode: exitCodes.unknownOutcome };
    });
  },
});

async function knownKeyIn(
  history: KeyHistory,
  selector: Selector,
): Promise<Uint8Array | undefined> {
  const { events } = await history.changes(selector, { limit: 1, keysOnly: true });
  return events[0]?.kv.keyBytes;
}

/** @throws Error if the prefix `web` selects both the folder `web/` and a neighbour such as `web-eu/`. */
async function refuseNeighbours(history: KeyHistory, prefix: string): Promise<void> {
  const folder = `${prefix}/`;
  if (prefix.endsWith('/') || (await knownKeyIn(history, { prefix: folder })) === undefined) return;
  // "0" follows "/", and no text has the byte 0xff.
  const before = { key: `${prefix}\0`, rangeEnd: folder };
  const after = { key: `${prefix}0`, rangeEnd: Buffer.from([...Buffer.from(prefix), 0xff]) };
  const neighbour = (await knownKeyIn(history, before)) ?? (await knownKeyIn(history, after));
  if (neighbour === undefined) return;
  throw new Error(
    `nothing was erased: ${printableText(prefix)} selects the folder ${printableText(folder)}, but also ${printable(neighbour)}; end the name of a folder with "/"`,
  );
}

async function explain(error: unknown): Promise<never> {
  const { LockstepError } = await import('@lockstep/client');
  const code = error instanceof LockstepError ? error.code : undefined;
  if (code !== 'unknown_method' && code !== 'cluster_too_old') throw error;
  throw new Error(
    'nothing was erased: this needs version 1.1 on all members and gateways, and cluster version 6',
  );
}

/** Waits for the members that answer. Returns the names of those that have not confirmed a clean disk. */
async function uncleanMembers(client: Client, index: number): Promise<string[]> {
  const { Maintenance, Members } = await import('@lockstep/client');
  const { setTimeout } = await import('node:timers/promises');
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
