import type { Context } from '../context.ts';
import { exitCodes } from '../failure.ts';
import { type Io, print, warn } from '../io.ts';

/**
 * What a command prints in each `--output` format. A function is called only if its format is
 * selected.
 */
export interface Answer {
  /** The value for `--output json`. If neither this nor `jsonLines` is set, `text` is printed. */
  readonly json?: Lazy<object>;
  /** Multiple values for `--output json`, printed one per line. */
  readonly jsonLines?: Lazy<readonly object[]>;
  readonly text: Lazy<Text>;
  /** Returns a table, or tables and lines. Without it, `--output table` prints the text. */
  readonly table?: () => Table | (Table | string)[];
  /** Printed to stderr after the text. Omitted for JSON and tables. */
  readonly notes?: readonly string[];
  /** Printed to stderr afterward, in every format. */
  readonly warnings?: readonly string[];
  readonly exitCode?: number;
}

type Lazy<Value> = Value | (() => Value);

/** A string or bytes are printed as they are. Each item of a list is a line. */
type Text = string | Uint8Array | readonly string[];

export interface Table {
  readonly head: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/** Prints a command's result in the `--output` format, and returns its exit code. */
export async function show(context: Context, answer: Answer): Promise<number> {
  const { io, output } = context;
  const { notes = [], warnings = [], exitCode = exitCodes.ok } = answer;
  const parts = output === 'table' ? answer.table?.() : undefined;
  await print(
    io,
    parts === undefined ? formatAnswer(context, answer) : await renderTables(io, [parts].flat()),
  );
  if (output === 'simple') for (const note of notes) warn(io, note);
  for (const warning of warnings) warn(io, warning);
  return exitCode;
}

/**
 * Formats a command's result as JSON or text without printing it, for logs that must not block on a
 * slow reader.
 */
export function formatAnswer({ output }: Context, answer: Answer): string | Uint8Array {
  const { json, jsonLines } = answer;
  if (output === 'json' && (json ?? jsonLines) !== undefined) {
    const values = jsonLines === undefined ? [evaluate(json)] : evaluate(jsonLines);
    return values.map((value) => `${JSON.stringify(value)}\n`).join('');
  }
  const text = evaluate(answer.text);
  if (typeof text === 'string' || text instanceof Uint8Array) return text;
  return text.map((line) => `${line}\n`).join('');
}

function evaluate<Value>(value: Lazy<Value>): Value {
  return value instanceof Function ? value() : value;
}

async function renderTables(io: Io, parts: readonly (Table | string)[]): Promise<string> {
  const { table } = await import('./table.ts');
  const texts = parts.map((part) =>
    typeof part === 'string' ? `${part}\n` : table(io, part.head, part.rows),
  );
  return (await Promise.all(texts)).join('');
}
