/**
 * Shell functions for bash and zsh that look up commands and options. They return results in the
 * variable REPLY.
 */
import { singleQuoted } from '@lockstep/client/internal/base';
import type { CommandTree, KnownCommand, KnownOption, ValueCompletion } from './command-tree.ts';

/**
 * A PATH is a subcommand such as "lease grant". `_lockstep_place PATH` succeeds if it exists, and
 * `_lockstep_runs PATH` if it runs a command after "--". `_lockstep_words` and `_lockstep_options`
 * return its subcommands or operands, and its flags. `_lockstep_values PATH OPTION` succeeds for an
 * option that takes a value, and returns the kind of the value.
 */
export function lookupFunctions({ commands }: CommandTree): string {
  const globalOptions = commands[0]?.options ?? [];
  const subcommands = commands.filter(({ path }) => path.length > 0);
  return `
_lockstep_place() {
  case "$1" in
    ${subcommands.map(pathPattern).join(' | ')}) return 0 ;;
  esac
  return 1
}
_lockstep_runs() {
  case "$1" in
    ${subcommands
      .filter(({ runsCommand }) => runsCommand)
      .map(pathPattern)
      .join(' | ')}) return 0 ;;
  esac
  return 1
}
_lockstep_words() {
  case "$1" in
${commands.map((command) => `    ${pathPattern(command)}) REPLY=${singleQuoted(wordsAt(command).join(' '))} ;;`).join('\n')}
  esac
}
_lockstep_options() {
  case "$1" in
${commands.map((command) => `    ${pathPattern(command)}) REPLY=${singleQuoted(flagsAt(command, globalOptions).join(' '))} ;;`).join('\n')}
  esac
}
_lockstep_values() {
  case "$1:$2" in
${subcommands.flatMap((command) => command.options.flatMap((option) => valuesRow(`${pathOf(command)}:`, option))).join('\n')}
${globalOptions.flatMap((option) => valuesRow('', option)).join('\n')}
    *) return 1 ;;
  esac
}
`;
}

export function wordsAt({ subcommands, operand }: KnownCommand): readonly string[] {
  return operand.kind === 'choices' ? operand.choices : subcommands.map(({ name }) => name);
}

function flagsAt({ path, options }: KnownCommand, globalOptions: readonly KnownOption[]): string[] {
  const all = path.length === 0 ? options : [...options, ...globalOptions];
  return [...new Set(all.flatMap(({ flags }) => flags))];
}

function pathOf({ path }: KnownCommand): string {
  return path.join(' ');
}

function pathPattern(command: KnownCommand): string {
  return singleQuoted(pathOf(command));
}

/**
 * Returns an option's `case` branch in `_lockstep_values`. Global options pass an empty prefix,
 * which matches all commands.
 */
function valuesRow(prefix: string, { flags, values }: KnownOption): string[] {
  if (values === undefined) return [];
  const patterns = flags.map((flag) => (prefix === '' ? `*:${flag}` : singleQuoted(prefix + flag)));
  return [`    ${patterns.join(' | ')}) REPLY=${singleQuoted(valueKind(values))} ;;`];
}

function valueKind(values: ValueCompletion): string {
  return values.kind === 'choices' ? `choices ${values.choices.join(' ')}` : values.kind;
}
