import type { Command } from 'commander';
import { pathOf } from '../../cli/src/framework/command-path.ts';
import { globalOptionsHelp } from '../../cli/src/framework/define-command.ts';
import { processIo } from '../../cli/src/framework/io.ts';
import { allSections } from '../../cli/src/help/command-lists.ts';
import { buildProgram } from '../../cli/src/program.ts';
import { lockstep } from '../support/command.ts';
import { code, page, table, textBlock } from './markdown.ts';

/** All commands with their help texts, without the options that every command has. */
export async function commandsPage(): Promise<string> {
  const program = buildProgram(processIo).command;
  const { stdout } = await lockstep(['help', 'environment']);
  const groups = [...allSections(program)];
  const sections = groups.flatMap(([heading, leaves]) => [
    `## ${heading.replace(/:$/, '')}`,
    ...leaves.flatMap((leaf) => [`### ${nameOf(leaf)}`, textBlock(helpOf(leaf))]),
  ]);
  const index = groups.flatMap(([heading, leaves]) => [
    `**${heading}**`,
    table(['Command', 'Purpose'], leaves.map(indexRowOf)),
  ]);
  return page(
    '# Commands',
    `Every command is listed with its help text, as printed by ${code('lockstep COMMAND --help')}. See also the [exit codes](errors.md#exit-codes).`,
    ...index,
    '## Global options',
    textBlock(globalOptionsOf(program)),
    '## Environment variables',
    textBlock(stdout.toString().replace(/^.*\n\n/, '')),
    ...sections,
  );
}

const nameOf = (command: Command): string => ['lockstep', ...pathOf(command)].join(' ');

function indexRowOf(leaf: Command): string[] {
  const name = nameOf(leaf);
  return [`[${name}](#${name.replaceAll(' ', '-')})`, leaf.summary()];
}

function helpOf(command: Command): string {
  let text = '';
  command
    .helpOption(false)
    .configureOutput({
      writeOut: (part) => {
        text += part;
      },
      getOutHelpWidth: () => 100,
    })
    .outputHelp();
  return text.replace(`${globalOptionsHelp}\n`, '');
}

function globalOptionsOf(program: Command): string {
  program.configureOutput({ getOutHelpWidth: () => 100 });
  const options = program.helpInformation().split('\nGlobal options:\n')[1] ?? '';
  return options.split('\n\n')[0]?.replaceAll(/^ {2}/gm, '') ?? '';
}
