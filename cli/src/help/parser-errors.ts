import type { Command } from 'commander';
import { pathOf } from '../framework/index.ts';
import { validCommands } from './command-lists.ts';

/** Commander's guess, which goes by spelling alone. */
const guess = /\n\(Did you mean .*\)/;

/** Returns the lines to print for one of commander's error messages. */
export function explainError(text: string, command: Command): string[] {
  const error = rewordError(text);
  const hint = hintFor(text, command);
  if (hint !== undefined) return [error.replace(guess, ''), hint];
  const listsCommands =
    text.includes('unknown command') && (command.parent !== null || !guess.test(text));
  return listsCommands ? [error, validCommands(command)] : [error];
}

function rewordError(text: string): string {
  return text
    .trimEnd()
    .replace(/^error: /, '')
    .replace(
      // Leave out the extra arguments, which may be part of a secret.
      /too many arguments for '(.*?)'\. Expected (\d+) .*? got (\d+).*/s,
      (_, name, most, got) =>
        most === '0'
          ? `${name} takes no arguments`
          : `${name} takes at most ${most} ${most === '1' ? 'argument' : 'arguments'}; got ${got}`,
    )
    .replace(/command-argument value '(.*)' is invalid for argument '(.*?)'\./, "invalid $2 '$1'.");
}

/** Returns a hint to print after one of commander's error messages. */
function hintFor(text: string, command: Command): string | undefined {
  if (/unknown option '-o(json|table)?'/.test(text) && !command.usage().includes('command'))
    return 'To choose the output format, use --output json or -w json.';
  if (/unknown option '-[^-]/.test(text)) {
    const what = command.usage().includes('command')
      ? 'the command to run'
      : 'a key or value that starts with "-"';
    if (command.commands.length === 0) return `Put "--" before ${what}.`;
  }
  if (text.includes("unknown option '--json'")) return 'For JSON output, use --output json.';
  if (command.name() === 'serve' && /unknown option '--(port|host)\b/.test(text))
    return 'To set the listen address: lockstep serve --listen HOST:PORT';
  if (command.name() === 'put' && /unknown option '--ttl\b/.test(text))
    return 'To make a key expire, run "lockstep lease grant SECONDS" and pass its ID to --lease.';
  const unknown = /unknown command '(.*?)'/.exec(text)?.[1];
  if (unknown !== undefined && command.parent === null) return foreignCommandHints.get(unknown);
  if (/^error: (missing required argument|too many arguments)/.test(text)) {
    const usage = `usage: ${['lockstep', ...pathOf(command)].join(' ')} ${command.usage()}`;
    if (command.name() === 'put') return `${usage}\n  Quote the value if it contains spaces.`;
    const all = `\n  to select all keys: lockstep ${command.name()} '' --prefix`;
    return usage + (/missing required argument 'key'/.test(text) ? all : '');
  }
  return undefined;
}

/** Other tools' commands, and their lockstep equivalents. */
const foreignCommandHints: ReadonlyMap<string, string> = new Map(
  Object.entries({
    set: 'To write a key: lockstep put KEY VALUE',
    mk: 'To write a key: lockstep put KEY VALUE',
    ls: "To list all keys: lockstep get '' --prefix --keys-only",
    list: "To list all keys: lockstep get '' --prefix --keys-only",
    keys: "To list all keys: lockstep get '' --prefix --keys-only",
    rm: 'To delete a key: lockstep del KEY',
    delete: 'To delete a key: lockstep del KEY',
    undo: 'To undo changes: lockstep revert PREFIX --rev REVISION',
    start: 'To run a member: lockstep serve',
    server: 'To run a member: lockstep serve',
    exec: 'To run a command for each event: lockstep watch KEY -- COMMAND',
    render: 'To write keys to files: lockstep files PREFIX DIRECTORY',
    template: 'To write keys to files: lockstep files PREFIX DIRECTORY',
    version: 'To print the version: lockstep --version',
    members: 'To list the members: lockstep member list',
    locks: 'To list the locks: lockstep inspect lock',
    leases: 'To list the leases: lockstep lease list',
  }),
);
