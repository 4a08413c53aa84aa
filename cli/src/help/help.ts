import type { Command } from 'commander';
import { defineCommand, exitCodes, programOf, UsageError } from '../framework/index.ts';
import { validCommands } from './command-lists.ts';
import { topics } from './topics.ts';

export const helpCommands = [
  defineCommand({
    usage: 'completion <shell>',
    summary: 'print a completion script for your shell',
    connects: false,
    description: 'Prints a script that completes commands, options and their values in your shell.',
    operands: {
      shell: { help: 'bash, zsh or fish', choices: ['bash', 'zsh', 'fish'] },
    },
    examples: `
# bash: for the current shell, or for all new shells
source <(lockstep completion bash)
echo 'source <(lockstep completion bash)' >> ~/.bashrc
# zsh: for all new shells (requires compinit in ~/.zshrc)
echo 'source <(lockstep completion zsh)' >> ~/.zshrc
# fish: for all new shells
mkdir -p ~/.config/fish/completions
lockstep completion fish > ~/.config/fish/completions/lockstep.fish`,
    async run(_, { shell }, command) {
      const { completionScript } = await import('./completion/script.ts');
      return { text: completionScript(programOf(command), shell) };
    },
  }),
  defineCommand({
    usage: 'help [topic...]',
    summary: 'show help for a command or topic',
    connects: false,
    description:
      'Prints help for a command, or for one of these topics: commands, exit-codes, environment.',
    examples: `
lockstep help commands
lockstep help put
lockstep help lease grant
lockstep help exit-codes
lockstep help environment`,
    table: 'as text',
    async run(_, { topic: words }, command) {
      const [first = ''] = words;
      const topic = words.length === 1 && Object.hasOwn(topics, first) ? topics[first] : undefined;
      if (topic !== undefined) return { text: topic(programOf(command)) };
      commandAt(programOf(command), words).outputHelp();
      return exitCodes.ok;
    },
  }),
];

function commandAt(program: Command, words: readonly string[]): Command {
  let command = program;
  for (const word of words) {
    const next = command.commands.find(
      (one) => one.name() === word || one.aliases().includes(word),
    );
    if (next === undefined) {
      throw new UsageError(`no help for "${words.join(' ')}"; ${validTopics(command)}`);
    }
    command = next;
  }
  return command;
}

function validTopics(command: Command): string {
  if (command.commands.length === 0) return `${command.name()} has no subcommands`;
  if (command.parent !== null) return validCommands(command);
  return `valid topics are ${Object.keys(topics).join(', ')}, or any command listed by "lockstep help commands"`;
}
