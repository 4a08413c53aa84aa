import type { Command } from 'commander';
import { buildProgram } from '../../cli/src/program.ts';
import { pathOf } from '../../cli/src/shell/commands.ts';
import { processIo } from '../../cli/src/shell/io.ts';
import { lockstep } from '../support/command.ts';
import { code, page, table, textBlock } from './markdown.ts';

/** All commands with their help texts, without the options that every command has. */
export async function commandsPage(): Promise<string> {
  const program = buildProgram(processIo).command;
  const { stdout } = await lockstep(['help', 'environment']);
  const sections: string[] = [];
  let group = '';
  for (const command of program.commands) {
    if (command.helpGroup() !== group) {
      group = command.helpGroup();
      sections.push(`## ${group.replace(/:$/, '')}`);
    }
    for (const leaf of leavesOf(command)) {
      sections.push(`### ${nameOf(leaf)}`, textBlock(helpOf(leaf)));
    }
  }
  const index = program.commands.flatMap(leavesOf).map((leaf) => {
    const name = nameOf(leaf);
    return [`[${name}](#${name.replaceAll(' ', '-')})`, leaf.summary() || leaf.description()];
  });
  return page(
    '# Commands',
    `This page has the help text of every command, as ${code('lockstep COMMAND --help')} prints it. See also the [exit codes](errors.md#exit-codes).`,
    table(['Command', 'Purpose'], index),
    '## Options of all commands',
    textBlock(globalOptionsOf(program)),
    '## Environment variables',
    textBlock(stdout.toString().replace(/^.*\n\n/, '')),
    ...sections,
  );
}

const nameOf = (command: Command): string => ['lockstep', ...pathOf(command)].join(' ');

function leavesOf(command: Command): Command[] {
  return command.commands.length === 0 ? [command] : command.commands.flatMap(leavesOf);
}

function helpOf(command: Command): string {
  let text = '';
  command
    .helpOption(false)
    .configureHelp({ ...command.configureHelp(), visibleGlobalOptions: () => [] })
    .configureOutput({
      writeOut: (part) => {
        text += part;
      },
      getOutHelpWidth: () => 100,
    })
    .outputHelp();
  return text;
}

function globalOptionsOf(program: Command): string {
  program.configureOutput({ getOutHelpWidth: () => 100 });
  const options = program.helpInformation().split('\nOptions:\n')[1] ?? '';
  return options.split('\n\n')[0]?.replaceAll(/^ {2}/gm, '') ?? '';
}
