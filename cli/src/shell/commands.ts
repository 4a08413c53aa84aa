import type { Command } from 'commander';
import type { Context } from './context.ts';

/** Passed to the functions that add commands to the program. */
export interface Cli {
  readonly program: Command;
  /** Returns the global options. */
  readonly context: () => Context;
  /** Waits for a command, and sets the exit code of the process. */
  readonly run: (command: Promise<number>) => Promise<void>;
}

/** Adds examples to the help text of a command. A test runs all examples. */
export function withExamples(command: Command, examples: string): Command {
  const lines = examples.trim().split('\n');
  return command.addHelpText(
    'after',
    `\nExamples:\n${lines.map((line) => `  ${line}`).join('\n')}`,
  );
}

/** Returns the arguments as typed, with the first "--", which commander removes from `command.args`. */
export function typedLine(command: Command): readonly string[] {
  return (programOf(command) as Command & { readonly rawArgs: readonly string[] }).rawArgs;
}

/** Returns for example `['lease', 'grant']`. */
export function pathOf(command: Command): string[] {
  return command.parent === null ? [] : [...pathOf(command.parent), command.name()];
}

export function helpCommandOf(command: Command): string {
  return ['lockstep', ...pathOf(command), '--help'].join(' ');
}

export function programOf(command: Command): Command {
  return command.parent === null ? command : programOf(command.parent);
}
