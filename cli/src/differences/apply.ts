import type { Client } from '@lockstep/client';
import { describedFolder } from '@lockstep/client/internal';
import {
  type Change,
  type Comparison,
  type Difference,
  GuardedWrite,
  keyIn,
  mayWrite,
  type Plan,
  planOf,
  type Range,
  summary,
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
export function apply(
  context: Context,
  options: ApplyOptions,
  compare: (client: Client, note: (sentence: string) => void) => Comparison | Promise<Comparison>,
): Promise<number> {
  context.io.outlastReader?.();
  const noted = new Set<string>();
  // A range may be read more than once.
  const note = (sentence: string): void => {
    if (!noted.has(sentence)) warn(context.io, sentence);
    noted.add(sentence);
  };
  return withClient(
    context,
    async (client) => {
      const plan = await show(context, client, await compare(client, note), options);
      if (plan.changes.length === 0) return exitCodes.ok;
      await checkSchemas(client, plan, {
        isWritten: options.check !== true && options.dryRun !== true,
        note,
      });
      if (options.check === true) return exitCodes.different;
      if (options.dryRun === true) {
        // A pipeline may show the differences with a user who only reads.
        if (
          !(await mayWrite(
            client,
            plan.changes.map(({ key }) => key),
          ))
        )
          note('this user may not write these changes');
        return exitCodes.ok;
      }
      if (!(await confirm(context.io, options.yes ?? false))) return exitCodes.refused;
      await write(context, client, plan);
      return exitCodes.ok;
    },
    { exactlyOnce: true },
  );
}

async function show(
  { io, output }: Context,
  client: Client,
  comparison: Comparison,
  { keysOnly = false }: ApplyOptions,
): Promise<Plan> {
  const plan = await planOf(client, comparison, (difference) =>
    output === 'json' ? undefined : print(io, differenceLines(io, difference, keysOnly)),
  );
  const { changes, retyped } = plan;
  if (output === 'json') await print(io, json({ changes: changes.map(shownChange) }));
  else {
    const rows = retyped.map(({ key, how }) => `${coloursOf(io).yellow(`~ ${key}`)}: ${how}\n`);
    await print(
      io,
      `${rows.join('')}${changes.length === 0 ? 'no differences' : description(plan)}\n`,
    );
  }
  return plan;
}

function shownChange({ type, key, modRevision, bytes }: Change): object {
  const shownKey = textOf(key) ?? { base64: Buffer.from(key).toString('base64') };
  return { type, key: shownKey, modRevision, ...(type === 'delete' ? {} : { bytes }) };
}

function description(plan: Plan): string {
  const { length } = plan.transactions;
  const several = `, in ${length} transactions: the change is not atomic, and watchers will see it in parts`;
  return summary(plan) + (length === 1 ? '' : several);
}

async function write({ io, output }: Context, client: Client, plan: Plan): Promise<void> {
  const writing = new GuardedWrite(client, plan);
  const stopping = new AbortController();
  // Stops between two transactions, so that the message below is true.
  const release =
    plan.transactions.length > 1
      ? io.onStop((signal) => stopping.abort(new Error(`stopped by ${signal}`)))
      : undefined;
  try {
    await writing.run(stopping.signal);
  } catch (error) {
    const rest = 'run the command again to see what is left';
    warn(io, `${writing.written} of ${keyCount(plan.changes.length)} were written; ${rest}`);
    throw error;
  } finally {
    release?.();
  }
  const { written, revisions } = writing;
  const [first = 1, revision = first] = [revisions[0], revisions.at(-1)];
  const change = revisionList(revisions);
  const undo = plan.comparison.selectors
    .filter((one) => 'prefix' in one || describedFolder(one.key) === undefined)
    .map((one) => `lockstep revert ${revertOperands(one)} --change ${change}`)
    .join(' && ');
  await print(
    io,
    output === 'json'
      ? json({ written, revision, previousRevision: first - 1 })
      : `written at revision ${revision}; to undo: ${undo}\n`,
  );
}

/** Returns for example "5-7,9". */
function revisionList(revisions: readonly number[]): string {
  const runs: number[][] = [];
  for (const revision of revisions) {
    const run = runs.at(-1);
    if (run?.at(-1) === revision - 1) run[1] = revision;
    else runs.push([revision]);
  }
  return runs.map((run) => run.join('-')).join(',');
}

export function revertOperands(range: Range): string {
  return 'key' in range ? `${shellWord(range.key)} --exact` : shellWord(range.prefix);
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
  const key = printable(keyIn(difference));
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
