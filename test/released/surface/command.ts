import type { Argument, Command, Option } from 'commander';
import { processIo } from '../../../cli/src/framework/io.ts';
import { buildProgram } from '../../../cli/src/program.ts';
import { lockstep } from '../../support/command.ts';

export async function commandFacts(): Promise<string[]> {
  const environment = await lockstep(['help', 'environment']);
  const exitCodes = await lockstep(['help', 'exit-codes']);
  return [
    ...allCommands().flatMap(factsOfCommand),
    ...(environment.exitCode === 0 ? ['topic environment'] : []),
    ...(exitCodes.exitCode === 0 ? ['topic exit-codes'] : []),
    ...[...exitCodes.stdout.toString().matchAll(/^ {2}(\d+) {2}/gm)].map(
      ([, code]) => `exit-code ${code}`,
    ),
  ];
}

export interface CommandEntry {
  /** Empty for `lockstep` itself. */
  readonly path: readonly string[];
  readonly command: Command;
}

/** Includes `lockstep` itself and hidden commands. */
export function allCommands(): CommandEntry[] {
  return below({ path: [], command: buildProgram(processIo).command });
}

function below(entry: CommandEntry): CommandEntry[] {
  const { path, command } = entry;
  const commands = command.commands.flatMap((one) =>
    [one.name(), ...one.aliases()].map((name) => ({ path: [...path, name], command: one })),
  );
  return [entry, ...commands.flatMap(below)];
}

function factsOfCommand({ path, command }: CommandEntry): string[] {
  const line = ['lockstep', ...path].join(' ');
  // Commander lists --help separately from other options. Every command has it, so it is listed only once.
  const options = path.length > 0 ? command.options : command.createHelp().visibleOptions(command);
  return [
    `verb ${line}`,
    ...options.flatMap((option) => flagFacts(option, line)),
    ...(command.commands.length > 0 ? [] : operandFacts(command.registeredArguments, line)),
  ];
}

function flagFacts(option: Option, line: string): string[] {
  const { short, long, argChoices = [] } = option;
  const takesValue = option.required || option.optional;
  return [
    ...[short, long].flatMap((flag) => (flag === undefined ? [] : [`flag ${line} ${flag}`])),
    ...(takesValue ? [`flag-value ${line} ${long}`] : []),
    ...argChoices.map((choice) => `choice ${line} ${long} ${choice}`),
  ];
}

/** Lists the possible numbers of arguments, and the allowed values of the first argument. */
function operandFacts(operands: readonly Argument[], line: string): string[] {
  const least = operands.filter(({ required }) => required).length;
  const counts = Array.from({ length: operands.length - least + 1 }, (_, more) => least + more);
  const choices = operands[0]?.argChoices ?? [];
  return [
    ...counts.map((count) => `operands ${line} ${count}`),
    ...choices.map((choice) => `choice ${line} ${choice}`),
  ];
}
