/** Options shared by the commands that show a diff and then apply it. */

import type { Range } from '@lockstep/editing';
import { type Io, type OptionsOf, shellWord, UsageError } from '../framework/index.ts';

export const applyOptions = {
  '--yes': 'write without asking for confirmation; required in scripts',
  '--dry-run': 'only show the differences',
  '--check': 'like --dry-run, but exit with code 5 if there are differences',
  '--show-values': 'print values even if the output is not a terminal',
  '--keys-only': 'do not print values, even on a terminal',
};

export type ApplyOptions = OptionsOf<typeof applyOptions> & {
  /** Only `import` has this option. */
  readonly wait?: boolean | undefined;
};

export const transactionHelp = `
A change of up to 10,000 keys (about 120 through a gateway) is a single transaction. A larger one is
split into transactions of about 120 keys. A transaction fails if any key that was compared or is
due to be deleted has changed since the differences were shown.`;

/** Rejects conflicting options. Called before anything is read. @throws UsageError */
export function checkApplyOptions(options: ApplyOptions): void {
  const modes = [
    ...(options.yes === true ? ['--yes'] : []),
    ...(options.dryRun === true ? ['--dry-run'] : []),
    ...(options.check === true ? ['--check'] : []),
  ];
  if (modes.length > 1) throw new UsageError(`${modes.join(' and ')} cannot be used together`);
  if (options.showValues === true && options.keysOnly === true)
    throw new UsageError('--show-values and --keys-only cannot be used together');
}

/** Values may be secrets, and output that doesn't go to a terminal often ends up in a log. */
export function showsValues(options: ApplyOptions, stream: Io['stdout']): boolean {
  return options.keysOnly !== true && (options.showValues === true || stream.isTTY === true);
}

export function revertOperands(range: Range): string {
  return 'key' in range ? `${shellWord(range.key)} --exact` : shellWord(range.prefix);
}
