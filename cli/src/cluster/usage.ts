import { LockstepError, Maintenance } from '@lockstep/client';
import { readUsage } from '@lockstep/client/internal';
import type { UsageResult, WireBytes, WireUsage } from '@lockstep/client/internal/protocol';
import {
  type Answer,
  type Context,
  pluralize,
  printable,
  printableText,
  type Table,
  withClient,
} from '../framework/index.ts';
import { formatBytes } from '../snapshots/format-bytes.ts';

/** Counting yields to all other requests, so a busy member with millions of keys needs a while. */
const countingMsMax = 60_000;
const nameLengthMax = 200;
/** Longer folder names push only their own row's last column to the right. */
const alignedLengthMax = 40;

export async function showUsage(context: Context, prefix: string): Promise<Answer> {
  const result = await withClient(context, async (client) => {
    // An unreachable member fails this call within the ordinary timeout.
    await new Maintenance(client).status();
    const timeoutMs = Math.max(context.timeoutMs, countingMsMax);
    return readUsage(client, prefix, { timeoutMs }).catch(explainUnsupported);
  });
  const table = tableOf(result);
  return {
    json: result,
    text: () => alignedLines(table),
    table: () => table,
    warnings: result.partial ? ['only the keys that you may read were counted'] : [],
  };
}

function explainUnsupported(error: unknown): never {
  const code = error instanceof LockstepError ? error.code : undefined;
  if (code !== 'unsupported' && code !== 'unknown_method') throw error;
  throw new Error(
    'cannot show usage: this requires Lockstep 3.0 or later on the member and on any gateway, and etcd does not report it\n' +
      '  to count the keys of one folder, run: lockstep get FOLDER --prefix --count-only',
  );
}

function tableOf({ folders, otherFolders, directKeys, total }: UsageResult): Table {
  const parts: (readonly [string, WireUsage])[] = [
    ...folders.map((usage) => [nameText(usage.folder), usage] as const),
    [`(${pluralize(otherFolders.count, 'other folder')})`, otherFolders],
    ['(keys at this level)', directKeys],
  ];
  const rows = parts
    .filter(([, usage]) => sizeOf(usage) > 0)
    .toSorted(([, left], [, right]) => sizeOf(right) - sizeOf(left))
    .map(([name, usage]) => rowOf(name, usage));
  return {
    head: ['keys', 'size', 'history', 'folder', 'newest key'],
    rows: [...rows, rowOf('(total)', { ...total, newestKey: undefined })],
  };
}

function sizeOf({ bytes, historyBytes }: WireUsage): number {
  return bytes + historyBytes;
}

function rowOf(name: string, { keys, bytes, historyBytes, newestKey = '' }: WireUsage): string[] {
  return [`${keys}`, formatBytes(bytes), formatBytes(historyBytes), name, nameText(newestKey)];
}

function nameText(name: WireBytes): string {
  const text =
    typeof name === 'string' ? printableText(name) : printable(Buffer.from(name.base64, 'base64'));
  const characters = Array.from(text);
  return characters.length > nameLengthMax
    ? `${characters.slice(0, nameLengthMax).join('')}...`
    : text;
}

/** Aligns the three figures to the right, and the names to the left. */
function alignedLines({ head, rows }: Table): string[] {
  const all = [head.map((name) => name.toUpperCase()), ...rows];
  const widths = head.map((_name, at) =>
    Math.min(alignedLengthMax, Math.max(...all.map((row) => row[at]?.length ?? 0))),
  );
  const padded = (cell: string, at: number): string =>
    at < 3 ? cell.padStart(widths[at] ?? 0) : cell.padEnd(widths[at] ?? 0);
  return all.map((row) => row.map(padded).join('  ').trimEnd());
}
