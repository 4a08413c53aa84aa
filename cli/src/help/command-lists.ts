/** Selects and groups commands for the help, the "commands" topic and error messages. */

import type { Command } from 'commander';
import { pathOf, placementOf } from '../framework/index.ts';

/** Commands by heading, in help order. */
export type Sections = ReadonlyMap<string, readonly Command[]>;

const commonHeading = 'Common commands:';
const extrasHeading = 'Extras (supported, but no new features are planned):';

/** Returns the few commands that `lockstep --help` lists. */
export function commonSections(program: Command): Sections {
  return Map.groupBy(program.commands.filter(isCommon), headingOf);
}

/** Returns all commands in a group such as `reboot`. */
export function groupSections(commands: readonly Command[]): Sections {
  return Map.groupBy(inOrder(commands), (command) => {
    if (isCommon(command)) return commonHeading;
    return isExtra(command) ? extrasHeading : headingOf(command);
  });
}

/** Returns every leaf command, such as `put` and `lease grant`. */
export function allSections(program: Command): Sections {
  const commands = program.commands.flatMap(leavesOf);
  return Map.groupBy(extrasLast(commands), (command) =>
    isExtra(command) ? extrasHeading : headingOf(topLevelOf(command)),
  );
}

export function commandsTopic(program: Command): string {
  const sections = [...allSections(program)];
  const nameOf = (command: Command): string => pathOf(command).join(' ');
  const names = sections.flatMap(([, commands]) => commands.map(nameOf));
  const width = Math.max(...names.map((name) => name.length));
  const rowOf = (command: Command): string =>
    `  ${nameOf(command).padEnd(width)}  ${command.summary()}\n`;
  return [
    'All lockstep commands. Each has its own help, for example "lockstep reboot init --help".\n',
    ...sections.map(([heading, commands]) => `${heading}\n${commands.map(rowOf).join('')}`),
    'Put "--" before a key or value that starts with "-": lockstep put -- -key -value\n',
  ].join('\n');
}

/** Lists the subcommands for an error message, truncating a long list. */
export function validCommands({ commands }: Command): string {
  const names = (commands: readonly Command[]): string =>
    commands.map((one) => one.name()).join(', ');
  const first = commands.filter(isCommon);
  return first.length === 0
    ? `valid commands are ${names(commands)}`
    : `common commands are ${names(first)}\n  "lockstep help commands" lists all of them`;
}

function isCommon(command: Command): boolean {
  return placementOf(command) === 'first';
}

function isExtra(command: Command): boolean {
  return placementOf(command) === 'extras' || (command.parent !== null && isExtra(command.parent));
}

function headingOf(command: Command): string {
  return command.helpGroup() || 'Commands:';
}

/** Returns the top-level command, such as `reboot` for `reboot groups set`. */
function topLevelOf(command: Command): Command {
  return command.parent?.parent ? topLevelOf(command.parent) : command;
}

function leavesOf(command: Command): Command[] {
  return command.commands.length === 0 ? [command] : inOrder(command.commands).flatMap(leavesOf);
}

function inOrder(commands: readonly Command[]): Command[] {
  return extrasLast(commands).toSorted((a, b) => Number(isCommon(b)) - Number(isCommon(a)));
}

function extrasLast(commands: readonly Command[]): Command[] {
  return commands.toSorted((a, b) => Number(isExtra(a)) - Number(isExtra(b)));
}
