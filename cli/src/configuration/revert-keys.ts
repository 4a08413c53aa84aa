import { type Client, DeniedError, KeyHistory, type WatchEvent } from '@lockstep/client';
import { schemaKeyStart } from '@lockstep/client/internal/protocol';
import { folderPrefix, foldersAbove } from '@lockstep/config/internal';
import { type Comparison, keyIn, type Range, shortList } from '@lockstep/editing';
import { ForgottenError, revertComparison } from '@lockstep/editing/moves';
import { type Context, printable, printableText, withClient } from '../framework/index.ts';
import { apply } from './apply-changes.ts';
import { type ApplyOptions, revertOperands } from './apply-options.ts';
import { isViolation } from './schema-commands.ts';

export interface RevertPoint {
  /** The revision or the time to return to. */
  readonly moment: number | Date;
  /** With --change, the last revision to undo. */
  readonly until?: number;
  /** Returns whether to undo a revision. Set if the revisions listed in --change have gaps. */
  readonly isOwn?: ((revision: number) => boolean) | undefined;
}

type Note = (sentence: string) => void;

export async function revertKeys(
  context: Context,
  given: string,
  request: RevertPoint & { readonly exact: boolean; readonly isPartial: boolean },
  options: ApplyOptions,
): Promise<number> {
  const { moment, until, isOwn, exact, isPartial } = request;
  try {
    return await apply(context, options, async (client, note) => {
      const selector = exact ? { key: given } : await rangeOf(client, given, moment, note);
      const comparison = await revertComparison(client, {
        selector,
        moment,
        until,
        isOwn,
        isPartial,
        note,
      });
      if (moment instanceof Date && !(await hadKeys(client, selector, moment))) {
        note('no matching keys existed at that time, so all current ones would be deleted');
      }
      return 'prefix' in selector && selector.prefix !== folderPrefix(given)
        ? refuseOtherFolders(comparison, given)
        : comparison;
    });
  } catch (error) {
    if (error instanceof ForgottenError)
      throw new Error(
        `${error.message}\nTo revert only the keys whose history is still available, add --partial.`,
      );
    if (isViolation(error) && until === undefined && !exact) {
      const advice = withClient(context, (client) => schemaRevertHint(client, given, moment));
      error.message += await advice.catch(() => '');
    }
    throw error;
  }
}

/**
 * Returns a hint with the command that reverts both schemas and values, or '' if no schema has
 * changed since `moment`.
 */
async function schemaRevertHint(
  client: Client,
  given: string,
  moment: number | Date,
): Promise<string> {
  const revisionsSince = async (range: Range): Promise<number[]> => {
    const options = { keysOnly: true, limit: 100_000 };
    const { events } = await new KeyHistory(client).changes(range, options).catch((error) => {
      if (!(error instanceof DeniedError)) throw error;
      return { events: [] };
    });
    const isLater = ({ revision, kv }: WatchEvent): boolean =>
      (moment instanceof Date ? Number(kv.writtenAt) : revision) > +moment;
    return events.filter(isLater).map(({ revision }) => revision);
  };
  const own = folderPrefix(given);
  // Start at the outermost folder, because its schema can be reverted only together with all of its
  // values.
  for (const prefix of [...foldersAbove(own).filter((one) => one !== '' && one !== own), own]) {
    const key = schemaKeyStart + prefix;
    const schemaRevisions = await revisionsSince(prefix === own ? { prefix: key } : { key });
    if (schemaRevisions.length === 0) continue;
    const all = [...schemaRevisions, ...(await revisionsSince({ prefix }))].sort((a, b) => a - b);
    const [folder, revisions] = [revertOperands({ prefix }), `${all[0]}-${all.at(-1)}`];
    const command = `lockstep revert ${folder} --change ${revisions}`;
    return `\n  the schema has changed since then; to revert it as well: ${command}`;
  }
  return '';
}

/**
 * Resolves the operand to a key range. `web` means the folder `web/` if it has keys now or had them
 * at `moment`. Otherwise it means the key `web`, or failing that, a key prefix.
 */
async function rangeOf(
  client: Client,
  given: string,
  moment: number | Date,
  note: Note,
): Promise<Range> {
  const prefix = folderPrefix(given);
  if (prefix === given) return { prefix };
  const selects = async (range: Range): Promise<boolean> =>
    (await client.range(range, { countOnly: true })).count > 0 || hadKeys(client, range, moment);
  if (!(await selects({ prefix })))
    return (await selects({ key: given })) ? { key: given } : { prefix: given };
  const beside = [
    { key: given, rangeEnd: prefix },
    { key: `${given}0`, rangeEnd: `${given}\u{10ffff}` },
  ];
  const names: string[] = [];
  for (const range of beside) {
    const { kvs } = await client
      .range(range, { keysOnly: true, limit: 1_000 })
      .catch((error: unknown) => {
        if (!(error instanceof DeniedError)) throw error;
        return { kvs: [] };
      });
    names.push(...kvs.map(({ keyBytes }) => printable(keyBytes)));
  }
  if (names.length > 0)
    note(`skipping keys outside the folder ${printableText(prefix)}: ${shortList(names, ', ')}`);
  return { prefix };
}

/**
 * Makes a prefix comparison throw if it would change keys in another folder, such as `web-eu/` for
 * the prefix `web`.
 */
function refuseOtherFolders(comparison: Comparison, start: string): Comparison {
  const includes: Comparison['includes'] = (difference) => {
    const isIncluded = comparison.includes(difference);
    const key = keyIn(difference);
    const rest = Buffer.from(key).subarray(Buffer.byteLength(start));
    if (!isIncluded || !rest.includes('/')) return isIncluded;
    throw new Error(
      `nothing was written: ${printableText(start)}/ has no keys now and had none then, and ${printable(key)} is in a different folder`,
    );
  };
  return { ...comparison, includes };
}

async function hadKeys(client: Client, range: Range, moment: number | Date): Promise<boolean> {
  try {
    for await (const { kvs, unknown } of new KeyHistory(client).at(range, moment))
      if (kvs.length + unknown.length > 0) return true;
  } catch {
    // The comparison repeats this read and reports the error.
  }
  return false;
}
