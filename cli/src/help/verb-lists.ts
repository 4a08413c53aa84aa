/** Selects and groups commands for the help, the "commands" topic and error messages. */

import type { Command } from 'commander';
import { pathOf, placeOf } from '../shell/index.ts';

/** Commands by heading, in help order. */
export type Sections = ReadonlyMap<string, readonly Command[]>;

const firstHeading = 'Common commands:';
const extrasHeading = 'Extras (supported, but no new features are planned):';

/** Returns the few commands that `lockstep --help` lists. */
export function firstSections(program: Command): Sections {
  return sectionsBy(program.commands.filter(isFirst), headingOf);
}

/** Returns all commands in a group such as `reboot`. */
export function groupSections(verbs: readonly Command[]): Sections {
  return sectionsBy(inOrder(verbs), (verb) => {
    if (isFirst(verb)) return firstHeading;
    return isExtra(verb) ? extrasHeading : headingOf(verb);
  });
}

/** Returns every leaf command, such as `put` and `lease grant`. */
export function allSections(program: Command): Sections {
  const verbs = program.commands.flatMap(leavesOf);
  return sectionsBy(extrasLast(verbs), (verb) =>
    isExtra(verb) ? extrasHeading : headingOf(outermost(verb)),
  );
}

export function commandsTopic(program: Command): string {
  const sections = [...allSections(program)];
  const nameOf = (verb: Command): string => pathOf(verb).join(' ');
  const names = sections.flatMap(([, verbs]) => verbs.map(nameOf));
  const width = Math.max(...names.map((name) => name.length));
  const rowOf = (verb: Command): string => `  ${nameOf(verb).padEnd(width)}  ${verb.summary()}\n`;
  return [
    'All lockstep commands. Each has its own help, for example "lockstep reboot init --help".\n',
    ...sections.map(([heading, verbs]) => `${heading}\n${verbs.map(rowOf).join('')}`),
    'Put "--" before a key or value that starts with "-": lockstep put -- -key -value\n',
  ].join('\n');
}

/** Lists the subcommands for an error message, truncating a long list. */
export function validCommands({ commands }: Command): string {
  const names = (verbs: readonly Command[]): string => verbs.map((one) => one.name()).join(', ');
  const first = commands.filter(isFirst);
  return first.length === 0
    ? `valid commands are ${names(commands)}`
    : `common commands are ${names(first)}\n  "lockstep help commands" lists all of them`;
}

function isFirst(verb: Command): boolean {
  return placeOf(verb) === 'first';
}

function isExtra(verb: Command): boolean {
  return placeOf(verb) === 'extras' || (verb.parent !== null && isExtra(verb.parent));
}

function headingOf(verb: Command): string {
  return verb.helpGroup() || 'Commands:';
}

/** Returns `reboot` for `reboot groups set`. */
function outermost(verb: Command): Command {
  return verb.parent?.parent ? outermost(verb.parent) : verb;
}

function leavesOf(verb: Command): Command[] {
  return verb.commands.length === 0 ? [verb] : inOrder(verb.commands).flatMap(leavesOf);
}

function inOrder(verbs: readonly Command[]): Command[] {
  return extrasLast(verbs).toSorted((a, b) => Number(isFirst(b)) - Number(isFirst(a)));
}

function extrasLast(verbs: readonly Command[]): Command[] {
  return verbs.toSorted((a, b) => Number(isExtra(a)) - Number(isExtra(b)));
}

function sectionsBy(verbs: readonly Command[], heading: (verb: Command) => string): Sections {
  const sections = new Map<string, Command[]>();
  for (const verb of verbs)
    sections.set(heading(verb), [...(sections.get(heading(verb)) ?? []), verb]);
  return sections;
}
