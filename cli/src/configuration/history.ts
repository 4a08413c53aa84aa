import type { ChangesReply } from '@lockstep/client';
import { exitCodes, shellWord, show, verb, wholeNumber, withClient } from '../shell/index.ts';
import { revertOperands } from './apply-options.ts';

export const history = verb({
  usage: 'history <key>',
  summary: 'print earlier values',
  description: 'Prints the changes of a key, the latest first, with the old and the new value.',
  options: {
    '--prefix': 'print the changes of all keys with this prefix',
    '--limit <count>': 'maximum number of changes (default: 20)',
    '--keys-only': 'do not print values',
  },
  help: `
The store keeps the last 1,000 versions of each key, also of a deleted one, within the memory of
"lockstep serve --archive-bytes". Keys with a lease have their history for an hour.
"lockstep revert" writes the values of an earlier revision.

The archive's settings on the current leader apply to all members. The age limit of the archive is
not exact: a value can stay longer by a tenth of that time, but at most by an hour.`,
  examples: `
lockstep put app/color blue
lockstep put app/color red
lockstep history app/color
# the last 5 changes of all settings
lockstep history app/ --prefix --limit 5`,
  async run(context, { key, prefix = false, limit: given, keysOnly }) {
    const limit = wholeNumber(given ?? '20', '--limit', 1);
    const selector = prefix ? { prefix: key } : { key };
    const { KeyHistory } = await import('@lockstep/client');
    const { changeLines } = await import('./shown-values.ts');
    const reply = await withClient(context, (client) =>
      new KeyHistory(client).changes(selector, { limit, keysOnly }),
    );
    const { io } = context;
    await show(context, {
      json: reply,
      text: () => reply.events.map((event) => changeLines(io, event, keysOnly === true)).join(''),
      notes: [...notesOn(reply, key, { prefix, hasLimit: given !== undefined })],
    });
    const [latest] = reply.events;
    if (latest === undefined || io.stdout.isTTY !== true) return exitCodes.ok;
    const undo = `lockstep revert ${revertOperands(selector)} --change ${latest.revision}`;
    return { jsonLines: [], text: `to undo the latest change: ${undo}\n` };
  },
});

/** Says what the list lacks. */
function* notesOn(
  { events, more, completeRevision }: ChangesReply,
  key: string,
  { prefix, hasLimit }: { readonly prefix: boolean; readonly hasLimit: boolean },
): Generator<string> {
  if (events.length === 0) {
    const hint = prefix ? '' : '; for the keys that begin with it, add --prefix';
    yield `no change of ${shellWord(key)} is known${hint}`;
  }
  if (events.some(({ kv }) => kv.writtenAt === undefined)) {
    yield 'times and authors are missing: an etcd does not store them, and neither do members before version 1.0';
  }
  if (more && !hasLimit) yield 'there are earlier changes: raise --limit';
  if (more) return;
  if (events.some(({ kv, prevKv }) => prevKv === undefined && kv.version !== 1)) {
    yield 'earlier changes are gone';
  } else if (completeRevision > 0) {
    yield `changes up to revision ${completeRevision} may be gone`;
  }
}
