import type { Client, KeyHistory, Selector } from '@lockstep/client';
import {
  askYesNo,
  defineCommand,
  exitCodes,
  pluralize,
  printable,
  printableText,
  UsageError,
  withClient,
} from '../framework/index.ts';
import { localBackupDirectory } from '../host-files/paths.ts';

/**
 * Timeout for erasing, which is slow: the members archive an hour of history and then write a full
 * snapshot.
 */
const eraseMsMax = 300_000;

export const erase = defineCommand({
  usage: 'erase <key>',
  summary: "permanently erase a key's previous values",
  description:
    "Erases a key's previous values, such as a leaked secret, from the history, from future " +
    "backups and from the members' disks. The current value is kept.",
  options: {
    '--prefix': 'erase the previous values of all keys with this prefix',
    '--yes': 'do not ask for confirmation',
  },
  help: `
Erasing compacts the store, and each member needs enough free disk space for a snapshot and a new
log file. The exit code is 1 if the store has no record of the key, and 3 if a member has not
confirmed that the values are gone from its disk.

The command waits up to five minutes for the members to confirm, but cannot check them through a
gateway. The name of a deleted key is not erased. Cached responses that contain the value are erased
too, so a client that retries such a write gets a reply_evicted error, and the write is not applied
twice.`,
  examples: `
lockstep put app/password new
lockstep erase app/password --yes`,
  async run(context, { key, ...options }) {
    const { io } = context;
    if (key === '')
      throw new UsageError('the key is empty; specify a key, or a prefix with --prefix');
    const selector = options.prefix === true ? { prefix: key } : { key };
    const what = `${options.prefix === true ? 'all keys starting with ' : ''}${printableText(key)}`;
    if (options.yes !== true) {
      if (io.stdin.isTTY !== true)
        throw new UsageError(
          'nothing was erased: erasing cannot be undone, so add --yes to confirm',
        );
      if (!(await askYesNo(io, `Permanently erase the previous values of ${what}?`)))
        return exitCodes.refused;
    }
    const { KeyHistory } = await import('@lockstep/client');
    return withClient(context, async (client) => {
      const history = new KeyHistory(client);
      if (options.prefix === true) await refuseAmbiguousPrefix(history, key);
      const hint = options.prefix === true ? '' : ' (to treat it as a prefix, add --prefix)';
      // Stop if there is nothing to erase, because erasing compacts the store, which can discard
      // the history of other keys.
      if ((await knownKeyIn(history, selector)) === undefined)
        throw new Error(
          `nothing was erased: the store has no record of ${what}${hint}\n  the data files may still contain a value that is no longer in the history; to purge them, write a new key and erase it`,
        );
      const { header, index } = await history
        .erase(selector, { timeoutMs: eraseMsMax })
        .catch(explainUnsupported);
      const { count } = await client.range(selector, { countOnly: true });
      const pending = await membersNotErased(client, index);
      const stays = count === 0 ? '' : `; kept the current value of ${pluralize(count, 'key')}`;
      const answer = {
        json: { header, pending },
        text: [
          `erased the previous values of ${what}${stays}`,
          `earlier backups still have them; if you used init or join, delete those in ${localBackupDirectory} on every member`,
        ],
      };
      if (pending.length === 0) return answer;
      const warning = `the values may still be on disk on ${pending.map(printableText).join(', ')}: each member erases them once it is running, has caught up and has enough free space`;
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

/**
 * @throws Error if the prefix `web` selects both the folder `web/` and a neighbor such as
 * `web-eu/`.
 */
async function refuseAmbiguousPrefix(history: KeyHistory, prefix: string): Promise<void> {
  const folder = `${prefix}/`;
  if (prefix.endsWith('/') || (await knownKeyIn(history, { prefix: folder })) === undefined) return;
  // The matching keys before and after the folder: "0" sorts right after "/", and UTF-8 never
  // contains the byte 0xff.
  const before = { key: `${prefix}\0`, rangeEnd: folder };
  const after = { key: `${prefix}0`, rangeEnd: Buffer.from([...Buffer.from(prefix), 0xff]) };
  const neighbor = (await knownKeyIn(history, before)) ?? (await knownKeyIn(history, after));
  if (neighbor === undefined) return;
  throw new Error(
    `nothing was erased: ${printableText(prefix)} matches the folder ${printableText(folder)}, but also ${printable(neighbor)}; to select only the folder, add a trailing "/"`,
  );
}

async function explainUnsupported(error: unknown): Promise<never> {
  const { LockstepError } = await import('@lockstep/client');
  const code = error instanceof LockstepError ? error.code : undefined;
  if (code !== 'cluster_too_old') throw error;
  throw new Error(
    'nothing was erased: this requires cluster version 6; remove --cluster-version-max from the members',
  );
}

/**
 * Waits for the reachable members to finish erasing. Returns the names of the members that may
 * still have the values on disk.
 */
async function membersNotErased(client: Client, index: number): Promise<string[]> {
  const { Maintenance, Members } = await import('@lockstep/client');
  const { setTimeout } = await import('node:timers/promises');
  const maintenance = new Maintenance(client);
  const members = await new Members(client).list();
  const hasErased = async (address: string): Promise<boolean> => {
    // A gateway hides the members' addresses, so their status can't be checked.
    if (address === '') return false;
    for (const until = Date.now() + eraseMsMax; Date.now() < until; await setTimeout(200)) {
      const status = await maintenance.status(members.length === 1 ? undefined : address);
      if (status.appliedIndex >= index && status.isErasing !== true) return true;
      if (status.leaderId === null) return false;
    }
    return false;
  };
  const names = members.map(async ({ name, peerAddress, clientAddress }) =>
    (await hasErased(clientAddress).catch(() => false)) ? [] : [name || peerAddress],
  );
  return (await Promise.all(names)).flat();
}
