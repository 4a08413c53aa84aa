/**
 * A command's options as a table, from which commander's options and their value types are derived.
 */

import { type Command, Option } from 'commander';

/** Maps each option's flags, such as `--limit <count>`, to its help text or its row. */
export type OptionTable = Readonly<Record<string, string | OptionRow>>;

export interface OptionRow {
  readonly help: string;
  readonly choices?: readonly string[];
  readonly default?: string | readonly string[];
  readonly required?: true;
  readonly hidden?: true;
  /** The heading in the help, if it is not "Options:". */
  readonly heading?: string;
  /**
   * Combines a value with the earlier ones, as `repeated` does. By default, the last value wins.
   */
  collect?(value: string, before: unknown): unknown;
}

/** Returns the options with `heading` set, so that the help lists them together. */
export function underHeading<const Table extends OptionTable>(
  heading: string,
  options: Table,
): AsRows<Table> {
  const rows = Object.entries(options).map(([flags, row]) => [flags, { ...rowOf(row), heading }]);
  return Object.fromEntries(rows);
}

type AsRows<Table> = {
  readonly [Flags in keyof Table]: Table[Flags] extends string
    ? { readonly help: string }
    : Table[Flags];
};

function rowOf(option: string | OptionRow): OptionRow {
  return typeof option === 'string' ? { help: option } : option;
}

export function addOptions(command: Command, table: OptionTable): Command {
  for (const [flags, given] of Object.entries(table)) {
    const row = rowOf(given);
    const option = new Option(flags, row.help).default(row.default);
    if (row.choices !== undefined) option.choices(row.choices);
    if (row.collect !== undefined) option.argParser(row.collect);
    if (row.required) option.makeOptionMandatory();
    if (row.hidden) option.hideHelp();
    if (row.heading !== undefined) option.helpGroup(row.heading);
    command.addOption(option);
  }
  return command;
}

/**
 * The values of the options in a table:
 *
 *     '--dry-run'                         dryRun?: boolean
 *     '--no-restart'                      restart: boolean
 *     '--limit <count>'                   limit?: string
 *     the same, required or with default  limit: string
 */
export type OptionsOf<Table> = {
  readonly [Flags in AlwaysSet<Table> as NameOf<Flags>]: ValueOf<Flags, Table[Flags]>;
} & {
  readonly [Flags in Exclude<keyof Table, AlwaysSet<Table>> as NameOf<Flags>]?: ValueOf<
    Flags,
    Table[Flags]
  >;
};

/**
 * The flags that always have a value: those that are required, have a default or are negated. A
 * negated flag such as `--no-member` doesn't count if `--member <name>` also exists.
 */
type AlwaysSet<Table> = {
  [Flags in keyof Table]: Table[Flags] extends { default: unknown } | { required: true }
    ? Flags
    : Flags extends `--no-${infer Name}`
      ? Extract<keyof Table, `--${Name} ${string}`> extends never
        ? Flags
        : never
      : never;
}[keyof Table];

type NameOf<Flags> = Flags extends `${string}--${infer Long}`
  ? CamelCase<
      Long extends `no-${infer Name}` ? Name : Long extends `${infer Name} ${string}` ? Name : Long
    >
  : never;

type CamelCase<Name extends string> = Name extends `${infer First}-${infer Rest}`
  ? `${First}${Capitalize<CamelCase<Rest>>}`
  : Name;

type ValueOf<Flags, Row> = Flags extends `${string}<${string}` ? TextOf<Row> : boolean;

/** The value of an operand, or of an option that takes one. */
export type TextOf<Row> = Row extends { choices: readonly (infer Choice)[] }
  ? Choice
  : Row extends { collect(...values: never): infer Collected }
    ? Collected
    : string;
