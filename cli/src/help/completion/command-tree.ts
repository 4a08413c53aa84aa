import type { Argument, Command, Option } from 'commander';
import { pathOf } from '../../framework/index.ts';
import { topics } from '../topics.ts';

export type ValueCompletion =
  | { readonly kind: 'choices'; readonly choices: readonly string[] }
  | { readonly kind: 'files' | 'directories' | 'any' };

export interface KnownOption {
  /** The short and the long form. */
  readonly flags: readonly string[];
  readonly description: string;
  /** How to complete the option's value. Undefined for boolean options. */
  readonly values: ValueCompletion | undefined;
}

export interface Subcommand {
  readonly name: string;
  readonly description: string;
}

export interface KnownCommand {
  /** The command's full name, such as `['lease', 'grant']`; empty for `lockstep` itself. */
  readonly path: readonly string[];
  readonly subcommands: readonly Subcommand[];
  /** The command's own options, excluding the global ones. */
  readonly options: readonly KnownOption[];
  /** How to complete the first operand. */
  readonly operand: ValueCompletion;
  /** Whether it runs a command given after "--". */
  readonly runsCommand: boolean;
}

export interface CommandTree {
  /** All commands, starting with `lockstep` itself, which has the global options. */
  readonly commands: readonly KnownCommand[];
}

export function commandTree(program: Command): CommandTree {
  return { commands: commandsOf(program) };
}

function commandsOf(command: Command): KnownCommand[] {
  const subcommands = command.commands.flatMap((one) =>
    [one.name(), ...one.aliases()].map((name) => ({ name, description: one.summary() })),
  );
  const own: KnownCommand = {
    path: pathOf(command),
    subcommands,
    // Include the hidden options of subcommands: in `serve` they are etcd's flags, which users do
    // type.
    options: [
      ...command.options.filter(({ hidden }) => !hidden || command.parent !== null),
      ...helpOf(command),
    ].map(toKnownOption),
    operand: command.name() === 'help' ? choices(topicsOf(command)) : operandOf(command),
    runsCommand: command.registeredArguments.some((argument) => argument.name() === 'command'),
  };
  return [own, ...command.commands.flatMap(commandsOf)];
}

/** Commander's `options` do not include --help. */
function helpOf(command: Command): Option[] {
  const help = command.createOption('-h, --help', 'print this help');
  return command.options.some((option) => option.long === '--help') ? [] : [help];
}

function topicsOf(help: Command): string[] {
  const commands = help.parent?.commands.map((one) => one.name()) ?? [];
  return [...commands, ...Object.keys(topics)];
}

function operandOf(command: Command): ValueCompletion {
  const [first] = command.registeredArguments;
  return first?.argChoices === undefined ? { kind: 'any' } : choices(first.argChoices);
}

function toKnownOption(option: Option): KnownOption {
  const flags = [option.short, option.long].filter((flag) => flag !== undefined);
  const takesValue = option.required || option.optional;
  return {
    flags,
    description: option.description,
    values: takesValue ? valuesOf(option) : undefined,
  };
}

function valuesOf({ argChoices, flags }: Option): ValueCompletion {
  if (argChoices !== undefined) return choices(argChoices);
  if (flags.endsWith('<file>')) return { kind: 'files' };
  if (flags.endsWith('<directory>')) return { kind: 'directories' };
  return { kind: 'any' };
}

function choices(of: NonNullable<Argument['argChoices']>): ValueCompletion {
  return { kind: 'choices', choices: of };
}
