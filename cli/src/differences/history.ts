import { type ChangesReply, KeyHistory, type WatchEvent } from '@lockstep/client';
import { describedFolder } from '@lockstep/client/internal';
import { coloursOf } from '../output/colours.ts';
import { json, refuseTable } from '../output/format.ts';
import { printable, printableText, textOf } from '../output/printable.ts';
import { wholeNumber } from '../shell/arguments.ts';
import { withClient } from '../shell/client.ts';
import type { Context } from '../shell/context.ts';
import { exitCodes } from '../shell/failure.ts';
import { type Io, print, warn } from '../shell/io.ts';
import { revertOperands, shellWord } from './apply.ts';
import { valueRows } from './shown-values.ts';

export interface HistoryOptions {
  readonly prefix?: boolean;
  readonly limit?: string;
  readonly keysOnly?: boolean;
}

/** `history KEY`: prints the changes that the store still knows, the latest first. */
export async function history(
  context: Context,
  key: string,
  options: HistoryOptions,
): Promise<number> {
  refuseTable(context, 'history');
  const limit = wholeNumber(options.limit ?? '20', '--limit', 1);
  const selector = options.prefix === true ? { prefix: key } : { key };
  const { keysOnly } = options;
  return withClient(context, async (client) => {
    const reply = await new KeyHistory(client).changes(selector, { limit, keysOnly });
    const { io, output } = context;
    if (output === 'json') {
      await print(io, json(reply));
      return exitCodes.ok;
    }
    for (const event of reply.events) await print(io, changeLines(io, event, options));
    for (const note of notesOn(reply, key, options)) warn(io, note);
    const [latest] = reply.events;
    if (latest !== undefined && io.stdout.isTTY === true) {
      const undo = `lockstep revert ${revertOperands(selector)} --change ${latest.revision}`;
      await print(io, `to undo the latest change: ${undo}\n`);
    }
    return exitCodes.ok;
  });
}

/** Says what the list lacks. */
function* notesOn(
  { events, more, completeRevision }: ChangesReply,
  key: string,
  { prefix = false, limit }: HistoryOptions,
): Generator<string> {
  if (events.length === 0) {
    const hint = prefix ? '' : '; for the keys that begin with it, add --prefix';
    yield `no change of ${shellWord(key)} is known${hint}`;
  }
  if (events.some(({ kv }) => kv.writtenAt === undefined)) {
    yield 'times and authors are missing: an etcd does not store them, and neither do members before version 1.0';
  }
  if (more && limit === undefined) yield 'there are earlier changes: raise --limit';
  if (more) return;
  if (events.some(({ kv, prevKv }) => prevKv === undefined && kv.version !== 1)) {
    yield 'earlier changes are gone';
  } else if (completeRevision > 0) {
    yield `changes up to revision ${completeRevision} may be gone`;
  }
}

function changeLines(io: Io, event: WatchEvent, { keysOnly = false }: HistoryOptions): string {
  const { kv, prevKv, type, revision } = event;
  const { bold } = coloursOf(io);
  const what = type === 'delete' ? 'deleted' : kv.version === 1 ? 'created' : 'changed';
  const value = type === 'delete' ? undefined : kv.valueBytes;
  const { writtenAt, author } = kv;
  const when = writtenAt === undefined ? '' : `, ${shownTime(writtenAt)}`;
  const who = author === undefined ? '' : ` by ${printableText(author)}`;
  const isShape = describedFolder(textOf(kv.keyBytes) ?? '') !== undefined;
  const values = keysOnly
    ? []
    : isShape
      ? ['    (the order and the types of the document)']
      : valueRows(io, prevKv?.valueBytes, value);
  return `${[`${bold(`revision ${revision}`)} ${what} ${printable(kv.keyBytes)}${when}${who}`, ...values].join('\n')}\n`;
}

function shownTime(time: Date): string {
  return time.toISOString().replace('.000Z', 'Z');
}
