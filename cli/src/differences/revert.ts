import { type Client, DeniedError, KeyHistory } from '@lockstep/client';
import { folderPrefix } from '@lockstep/client/internal';
import { listed, type Range } from '@lockstep/editing';
import { ForgottenError, revertComparison } from '@lockstep/editing/moves';
import { printable, printableText } from '../output/printable.ts';
import { wholeNumber } from '../shell/arguments.ts';
import type { Context } from '../shell/context.ts';
import { UsageError } from '../shell/failure.ts';
import { type ApplyOptions, apply, checkApplyOptions } from './apply.ts';
import { pastTime } from './moment.ts';

export interface RevertOptions extends ApplyOptions {
  readonly rev?: string;
  readonly at?: string;
  readonly change?: string;
  readonly exact?: boolean;
  readonly partial?: boolean;
}

type Note = (sentence: string) => void;

export async function revert(
  context: Context,
  given: string,
  options: RevertOptions,
): Promise<number> {
  checkApplyOptions(context, 'revert', options);
  const { moment, until, isOwn } = momentOf(options);
  const { exact = false, partial: isPartial = false } = options;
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
        note('no such key existed at that time, so all present ones would be deleted');
      }
      return comparison;
    });
  } catch (error) {
    if (!(error instanceof ForgottenError)) throw error;
    throw new Error(`${error.message}\nTo reset the keys that it still knows, add --partial.`);
  }
}

function momentOf({ rev, at, change }: RevertOptions): {
  readonly moment: number | Date;
  readonly until?: number;
  readonly isOwn?: ((revision: number) => boolean) | undefined;
} {
  if ([rev, at, change].filter((one) => one !== undefined).length !== 1) {
    throw new UsageError('set one of --rev, --at and --change');
  }
  if (at !== undefined) return { moment: pastTime(at, '--at', new Date()) };
  if (change === undefined) return { moment: wholeNumber(rev, '--rev', 1) };
  let least = 2;
  const runs = change.split(',').map((run) => {
    const [, from = run, to = from] = /^(\d+)-(\d+)$/.exec(run) ?? [];
    const first = wholeNumber(from, '--change', least);
    const last = wholeNumber(to, 'the end of --change', first);
    least = last + 1;
    return { first, last };
  });
  const isOwn = (revision: number): boolean =>
    runs.some(({ first, last }) => first <= revision && revision <= last);
  return {
    moment: (runs[0]?.first ?? 2) - 1,
    until: least - 1,
    isOwn: runs.length > 1 ? isOwn : undefined,
  };
}

/** `web` is the folder `web/` if that has keys, or had them at the moment. Otherwise it is the start of keys. */
async function rangeOf(
  client: Client,
  given: string,
  moment: number | Date,
  note: Note,
): Promise<Range> {
  const prefix = folderPrefix(given);
  if (prefix === given) return { prefix };
  const { count } = await client.range({ prefix }, { countOnly: true });
  if (count === 0 && !(await hadKeys(client, { prefix }, moment))) return { prefix: given };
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
    note(
      `left out, because they are not in the folder ${printableText(prefix)}: ${listed(names, ', ')}`,
    );
  return { prefix };
}

async function hadKeys(client: Client, range: Range, moment: number | Date): Promise<boolean> {
  try {
    for await (const { kvs, unknown } of new KeyHistory(client).at(range, moment))
      if (kvs.length + unknown.length > 0) return true;
  } catch {
    // The comparison reads the same, and explains the error.
  }
  return false;
}
