import type { Client } from '@lockstep/client';
import {
  type Change,
  changeOf,
  type Difference,
  differencesOf,
  type Comparison as KeyComparison,
  summary,
  type TargetPair,
  transactionsOf,
  writeGuarded,
} from '@lockstep/editing';
import { coloursOf } from '../output/colours.ts';
import { json, refuseTable } from '../output/format.ts';
import { printable, printableText, textOf } from '../output/printable.ts';
import { withClient } from '../shell/client.ts';
import type { Context } from '../shell/context.ts';
import { exitCodes, UsageError } from '../shell/failure.ts';
import { type Io, print, warn } from '../shell/io.ts';
import { isAffirmed } from '../shell/question.ts';
import { checkSchemas } from './schema-check.ts';
import { valueRows } from './shown-values.ts';

export interface ApplyOptions {
  readonly yes?: boolean;
  readonly dryRun?: boolean;
  readonly check?: boolean;
  readonly keysOnly?: boolean;
}

export interface Comparison<Pair extends TargetPair> extends KeyComparison<Pair> {
  /** The operands of `lockstep revert` for each selector. */
  readonly revertOperands: readonly string[];
}

/** Called before anything is read. @throws UsageError */
export function checkApplyOptions(context: Context, command: string, options: ApplyOptions): void {
  refuseTable(context, command);
  const modes = [
    ...(options.yes === true ? ['--yes'] : []),
    ...(options.dryRun === true ? ['--dry-run'] : []),
    ...(options.check === true ? ['--check'] : []),
  ];
  if (modes.length > 1) throw new UsageError(`${modes.join(' and ')} cannot be used together`);
}

/**
 * Shows how a range of keys differs from its target, and writes the differences after a confirmation.
 * @returns the exit code.
 */
export function apply<Pair extends TargetPair>(
  context: Context,
  options: ApplyOptions,
  compare: (client: Client) => Comparison<Pair> | Promise<Comparison<Pair>>,
): Promise<number> {
  return withClient(
    context,
    async (client) => {
      const comparison = await compare(client);
      const changes = await show(context, client, comparison, options);
      if (changes.length === 0) return exitCodes.ok;
      await checkSchemas(client, changes, comparison.target);
      if (options.check === true) return exitCodes.different;
      if (options.dryRun === true) return exitCodes.ok;
      if (!(await confirm(context.io, options.yes ?? false))) return exitCodes.refused;
      await write(context, client, changes, comparison);
      return exitCodes.ok;
    },
    { exactlyOnce: true },
  );
}

async function show<Pair extends TargetPair>(
  { io, output }: Context,
  client: Client,
  comparison: Comparison<Pair>,
  { keysOnly = false }: ApplyOptions,
): Promise<Change[]> {
  const changes: Change[] = [];
  for await (const difference of differencesOf(client, comparison)) {
    changes.push(changeOf(difference));
    if (output !== 'json') await print(io, differenceLines(io, difference, keysOnly));
  }
  if (output === 'json') await print(io, json({ changes: changes.map(shownChange) }));
  else await print(io, changes.length === 0 ? 'no differences\n' : `${description(changes)}\n`);
  return changes;
}

function shownChange({ type, key, modRevision, bytes }: Change): object {
  const shownKey = textOf(key) ?? { base64: Buffer.from(key).toString('base64') };
  return { type, key: shownKey, modRevision, ...(type === 'delete' ? {} : { bytes }) };
}

function description(changes: readonly Change[]): string {
  const { length } = transactionsOf(changes);
  const several = `, in ${length} transactions: watchers will see the changes in parts`;
  return summary(changes) + (length === 1 ? '' : several);
}

async function write(
  { io, output }: Context,
  client: Client,
  changes: readonly Change[],
  { target, revertOperands }: Pick<Comparison<TargetPair>, 'target' | 'revertOperands'>,
): Promise<void> {
  const revisions: number[] = [];
  let written = 0;
  try {
    for (const transaction of transactionsOf(changes)) {
      revisions.push(await writeGuarded(client, transaction, target));
      written += transaction.length;
    }
  } catch (error) {
    const rest = 'run the command again to see what is left';
    warn(io, `${written} of ${keyCount(changes.length)} were written; ${rest}`);
    throw error;
  }
  const previousRevision = (revisions[0] ?? 1) - 1;
  const revision = revisions.at(-1);
  const undo = revertOperands
    .map((operands) => `lockstep revert ${operands} --rev ${previousRevision}`)
    .join(' && ');
  await print(
    io,
    output === 'json'
      ? json({ written, revision, previousRevision })
      : `written at revision ${revision}; to undo: ${undo}\n`,
  );
}

/** Quotes an operand for a shell, if it needs quotes. */
export function shellWord(text: string): string {
  if (/^[\w./:@][\w./:@-]*$/.test(text)) return text;
  return `'${printableText(text).replaceAll("'", "'\\''")}'`;
}

const signs = { add: '+', change: '~', delete: '-' } as const;

/** Returns the key, and the old and the new value or their changed lines. */
function differenceLines(io: Io, difference: Difference, keysOnly: boolean): string {
  const { green, red, yellow } = coloursOf(io);
  const { type, current, target } = difference;
  const colour = { add: green, change: yellow, delete: red }[type];
  const lease = current === undefined || current.lease === '0' ? '' : ` (lease ${current.lease})`;
  const key = printable(current?.keyBytes ?? target?.key ?? new Uint8Array());
  const rows = [colour(`${signs[type]} ${key}`) + lease];
  if (!keysOnly) rows.push(...valueRows(io, current?.valueBytes, target?.value));
  return `${rows.join('\n')}\n`;
}

function keyCount(count: number): string {
  return `${count} ${count === 1 ? 'key' : 'keys'}`;
}

/** Asks on a terminal whether to write. Returns false elsewhere, unless `--yes` was given. */
async function confirm(io: Io, yes: boolean): Promise<boolean> {
  if (yes) return true;
  if (io.stdin.isTTY !== true) {
    warn(io, 'nothing was written: to write the changes, add --yes');
    return false;
  }
  const isConfirmed = await isAffirmed(io, 'Write these changes?');
  if (!isConfirmed) warn(io, 'nothing was written');
  return isConfirmed;
}
