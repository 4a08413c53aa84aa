import type { ChangesReply } from '@lockstep/client';
import {
  defineCommand,
  exitCodes,
  shellWord,
  show,
  wholeNumber,
  withClient,
} from '../framework/index.ts';
import { eventJson } from '../keys/format-replies.ts';
import { revertOperands } from './apply-options.ts';

export const history = defineCommand({
  usage: 'history <key>',
  summary: "show a key's change history",
  place: 'first',
  description: 'Prints the changes to a key, newest first, with the old and new values.',
  options: {
    '--prefix': 'show changes to all keys with this prefix',
    '--limit <count>': 'maximum number of changes (default: 20)',
    '--keys-only': 'do not print values',
  },
  help: `
The store archives the last 1,000 versions of each key, including deleted keys, up to the memory
limit set by "lockstep serve --archive-bytes". The history of leased keys is kept for an hour. To
restore the values from an earlier revision, use "lockstep revert".

The current leader's archive settings apply to all members. The archive's age limit is approximate:
a value can outlive it by up to 10%, and never by more than an hour.`,
  examples: `
lockstep history app/color
# the last 5 changes to any key under app/
lockstep history app/ --prefix --limit 5`,
  async run(context, { key, prefix = false, limit: given, keysOnly }) {
    const limit = wholeNumber(given ?? '20', '--limit', 1);
    const selector = prefix ? { prefix: key } : { key };
    const { KeyHistory } = await import('@lockstep/client');
    const { formatHistoryEvent } = await import('./value-diff.ts');
    const reply = await withClient(context, (client) =>
      new KeyHistory(client).changes(selector, { limit, keysOnly }),
    );
    const { io } = context;
    await show(context, {
      json: { ...reply, events: reply.events.map(eventJson) },
      text: () =>
        reply.events.map((event) => formatHistoryEvent(io, event, keysOnly === true)).join(''),
      notes: [...historyNotes(reply, key, { prefix, hasLimit: given !== undefined })],
    });
    const [latest] = reply.events;
    if (latest === undefined || io.stdout.isTTY !== true) return exitCodes.ok;
    const undo = `lockstep revert ${revertOperands(selector)} --change ${latest.revision}`;
    return { jsonLines: [], text: `to undo the latest change: ${undo}\n` };
  },
});

/** Yields notes that explain why the printed history may be incomplete. */
function* historyNotes(
  { events, more, completeRevision }: ChangesReply,
  key: string,
  { prefix, hasLimit }: { readonly prefix: boolean; readonly hasLimit: boolean },
): Generator<string> {
  if (events.length === 0) {
    const hint = prefix ? '' : '; to treat it as a prefix, add --prefix';
    yield `no history found for ${shellWord(key)}${hint}`;
  }
  if (events.some(({ kv }) => kv.writtenAt === undefined)) {
    yield 'some changes have no timestamp or author: these are not recorded by etcd, by versions before 1.0, or while a new cluster is still starting';
  }
  if (more && !hasLimit) yield 'there are older changes; increase --limit to see them';
  if (more) return;
  if (events.some(({ kv, prevKv }) => prevKv === undefined && kv.version !== 1)) {
    yield 'older changes are no longer available';
  } else if (completeRevision > 0) {
    yield `changes up to revision ${completeRevision} may no longer be available`;
  }
}
