/**
 * Declares commands and groups of commands. Most runs load every file that declares one, so those
 * files load the client, the recipes and large implementations with `await import(...)`.
 */

import type { Command } from 'commander';
import { pathOf } from './command-path.ts';
import type { Context } from './context.ts';
import { UsageError } from './failure.ts';
import {
  addOptions,
  type OptionRow,
  type OptionsOf,
  type OptionTable,
  type TextOf,
} from './options.ts';
import { type Answer, show } from './output/command-result.ts';

/**
 * Where the help lists a command: among the common commands (`first`), only under its heading
 * (`heading`), or among the extras, which get no new features (`extras`).
 */
export type HelpPlacement = 'first' | 'heading' | 'extras';

interface Declaration<Usage extends string, OperandRows, Options, Request> {
  /** The name and the operands, such as `get <key> [range_end]`. */
  readonly usage: Usage;
  /** Replaces what the help prints after the name. */
  readonly shownUsage?: string;
  readonly alias?: string;
  readonly summary: string;
  readonly place?: HelpPlacement;
  /** False if the global options don't apply to the command, so that its help omits them. */
  readonly connects?: false;
  readonly description: string;
  readonly operands?: OperandRows;
  readonly options?: Options;
  /** Additional help text, printed after the options. */
  readonly help?: string;
  /** Example command lines for the help. A test runs all of them. */
  readonly examples: string;
  /**
   * Converts the operands and options to the input of `run`. Runs before `--output table` is
   * rejected.
   */
  parse?(
    given: ParsedArgs<Usage, OperandRows, Options>,
    command: Command,
    context: Context,
  ): Request | Promise<Request>;
  /**
   * Whether the command supports `--output table`. If unset, that format is rejected before `run`.
   * Declare this after `parse`, from which its type is inferred.
   */
  readonly table?: TableSupport<NoInfer<Request>>;
  /**
   * Returns what to print. A command that streams its output calls `show` and returns its exit
   * code.
   */
  run(context: Context, request: NoInfer<Request>, command: Command): Promise<Answer | number>;
}

type TableSupport<Request> =
  | true
  /** The command has no table, but accepts `--output table`. */
  | 'as text'
  /**
   * Tables are supported unless `except` returns the name of an unsupported variant, such as
   * `--follow`.
   */
  | { except(request: Request, name: string): string | undefined };

type OperandTable = Readonly<Record<string, Pick<OptionRow, 'help' | 'choices'>>>;

/** The operands and the options, by their names. */
type ParsedArgs<Usage, Rows, Options> = OperandsOf<Usage, Rows> & OptionsOf<Options>;

type OperandsOf<Words, Rows> = Words extends `${infer First} ${infer Rest}`
  ? OperandsOf<First, Rows> & OperandsOf<Rest, Rows>
  : Words extends `[${infer Name}...]` | `<${infer Name}...>`
    ? Record<Name, readonly string[]>
    : Words extends `[${infer Name}]`
      ? Record<Name, string | undefined>
      : Words extends `<${infer Name}>`
        ? Record<Name, Name extends keyof Rows ? TextOf<Rows[Name]> : string>
        : unknown;

/** What commands need from the program. */
export interface ProgramHooks {
  context(): Context;
  setExitCode(code: number): void;
  /**
   * Returns whether this invocation needs the command's full definition, rather than just its
   * summary line for the help.
   */
  needs(command: Command): boolean;
}

/** Adds a command or a command group to its parent. */
export type CommandDefinition = (parent: Command, program: ProgramHooks) => void;

const placements = new WeakMap<Command, HelpPlacement | undefined>();

export function placementOf(command: Command): HelpPlacement {
  return placements.get(command) ?? 'heading';
}

export const globalOptionsHelp = `
For global options such as --endpoints, --cacert, --user and --output, see "lockstep --help".`;

export function defineCommand<
  const Usage extends string,
  const OperandRows extends OperandTable = Record<never, never>,
  const Options extends OptionTable = Record<never, never>,
  Request = ParsedArgs<Usage, OperandRows, Options>,
>(declaration: Declaration<Usage, OperandRows, Options, Request>): CommandDefinition {
  const { usage, shownUsage, alias, summary, description, help, examples, parse, run } =
    declaration;
  return (parent, program) => {
    const command = parent.command(usage).summary(summary).description(description);
    placements.set(command, declaration.place);
    if (shownUsage !== undefined) command.usage(shownUsage);
    if (alias !== undefined) command.alias(alias);
    if (!program.needs(command)) return;
    describeOperands(command, declaration.operands ?? {});
    addOptions(command, declaration.options ?? {});
    if (declaration.connects !== false) command.addHelpText('after', globalOptionsHelp);
    if (help !== undefined) command.addHelpText('after', help);
    withExamples(command, examples).action(async () => {
      const context = program.context();
      const given = parsedArgsOf(command) as ParsedArgs<Usage, OperandRows, Options>;
      const request =
        parse === undefined ? (given as Request) : await parse(given, command, context);
      if (context.output === 'table') checkTable(declaration.table, request, command);
      const answer = await run(context, request, command);
      program.setExitCode(typeof answer === 'number' ? answer : await show(context, answer));
    });
  };
}

function describeOperands({ registeredArguments }: Command, rows: OperandTable): void {
  for (const operand of registeredArguments) {
    const { help = '', choices } = rows[operand.name()] ?? {};
    operand.description = help;
    if (choices !== undefined) operand.choices(choices);
  }
}

function parsedArgsOf(command: Command): unknown {
  const operands = command.registeredArguments.map((one, at) => [
    one.name(),
    command.processedArgs[at],
  ]);
  return { ...command.opts(), ...Object.fromEntries(operands) };
}

function checkTable<Request>(
  table: TableSupport<Request> | undefined,
  request: Request,
  command: Command,
): void {
  if (table === true || table === 'as text') return;
  const name = pathOf(command).join(' ');
  const use = table === undefined ? `"${name}"` : table.except(request, name);
  if (use === undefined) return;
  throw new UsageError(`${use} does not support --output table; use simple or json`);
}

export function withExamples(command: Command, examples: string): Command {
  const lines = examples.trim().split('\n');
  return command.addHelpText(
    'after',
    `\nExamples:\n${lines.map((line) => `  ${line}`).join('\n')}`,
  );
}

interface Group {
  readonly name: string;
  readonly summary: string;
  readonly place?: HelpPlacement;
  readonly description: string;
  /** Whether commander adds its `help` subcommand to the group. */
  readonly hasHelpCommand?: true;
  readonly commands: CommandDefinitions;
}

/** A flat list of commands, or lists keyed by their heading in the help. */
export type CommandDefinitions =
  CommandDefinition[] | Readonly<Record<string, readonly CommandDefinition[]>>;

export function group({
  name,
  summary,
  place,
  description,
  hasHelpCommand,
  commands,
}: Group): CommandDefinition {
  return (parent, program) => {
    const command = parent.command(name).summary(summary).description(description);
    placements.set(command, place);
    command.addHelpText('after', globalOptionsHelp);
    if (!hasHelpCommand) command.helpCommand(false);
    if (program.needs(command)) addCommands(command, commands, program);
  };
}

export function addCommands(
  parent: Command,
  commands: CommandDefinitions,
  program: ProgramHooks,
): void {
  for (const [heading, list] of Object.entries(
    Array.isArray(commands) ? { '': commands } : commands,
  )) {
    if (heading !== '') parent.commandsGroup(heading);
    for (const add of list) add(parent, program);
  }
}
