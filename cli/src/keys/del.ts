import type { Client, RangeReply, WatchSelector } from '@lockstep/client';
import {
  askYesNo,
  defineCommand,
  exitCodes,
  type Io,
  printable,
  UsageError,
  warn,
  withClient,
} from '../framework/index.ts';
import { deleteLines, keptEntryNotes, truncationNotes } from './format-replies.ts';
import { delOptions } from './key-options.ts';
import { noMatchNotes, parseSelector, riskyDeletionOf } from './key-selector.ts';

const shownKeysMax = 20;

export const del = defineCommand({
  usage: 'del <key> [range_end]',
  summary: 'delete keys',
  place: 'first',
  description:
    'Deletes a key, or the range [key, range_end), and prints the number of keys deleted. On a ' +
    'terminal, deleting a range or the whole store first lists the keys and asks for ' +
    'confirmation. Without a terminal, it requires --yes. A range skips the queue entries of ' +
    'locks, elections and jobs.',
  options: { ...delOptions, '--yes': 'delete a range or the whole store without asking' },
  examples: `
lockstep del hello
# all keys with a prefix; prints the deleted key-value pairs
lockstep del config/ --prefix --prev-kv`,
  async run(context, { key, range_end: rangeEnd, yes, prevKv, ...options }) {
    const { io } = context;
    const selector = parseSelector(key, rangeEnd, options);
    const risky = yes === true ? undefined : riskyDeletionOf(selector);
    if (risky !== undefined && !(io.stdin.isTTY === true && io.stdout.isTTY === true)) {
      throw new UsageError(
        `nothing was deleted: this would delete ${risky}; if that is what you want, add --yes`,
      );
    }
    return withClient(context, async (client) => {
      if (risky !== undefined && !(await isConfirmed(io, client, selector, risky))) {
        warn(io, 'nothing was deleted');
        return exitCodes.refused;
      }
      const reply = await client.delete(selector, { prevKv });
      const notes =
        reply.deleted === 0 && reply.kept === undefined
          ? noMatchNotes(io, selector)
          : [...truncationNotes([reply]), ...keptEntryNotes([reply])];
      return { json: reply, text: () => deleteLines(reply), notes };
    });
  },
});

async function isConfirmed(
  io: Io,
  client: Client,
  selector: WatchSelector,
  what: string,
): Promise<boolean> {
  let listed: RangeReply;
  try {
    listed = await client.range(selector, { keysOnly: true, limit: shownKeysMax });
  } catch (error) {
    const { DeniedError } = await import('@lockstep/client');
    // A user may have permission to write keys, but not to read them.
    if (!(error instanceof DeniedError)) throw error;
    return askYesNo(io, `Delete ${what}?`);
  }
  const { kvs, count } = listed;
  if (count === 0) return true;
  const rows = kvs.map(({ keyBytes }) => `  ${printable(keyBytes)}`);
  if (count > kvs.length) rows.push(`  and ${count - kvs.length} more`);
  warn(io, [`this will delete ${what}:`, ...rows].join('\n'));
  return askYesNo(io, count === 1 ? 'Delete this key?' : `Delete these ${count} keys?`);
}
