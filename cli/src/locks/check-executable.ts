/** Checks whether this host could start a command, without starting it. */
import { access, constants, open, stat } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import type { Io } from '../framework/io.ts';

/** Where Node searches if PATH is unset. */
const pathDefault = '/usr/bin:/bin';
/** Linux reads only this much of a shebang line. */
const firstLineBytesMax = 256;

export interface StartProblem {
  /** Selects the exit code, as in a shell: 127 or 126. */
  readonly kind: 'notFound' | 'notRunnable';
  readonly text: string;
}

/** Returns why a program cannot be started, or undefined if no problem is found. */
export async function startProblemOf(
  program: string,
  env: Io['env'],
): Promise<StartProblem | undefined> {
  // Reject `cd` explicitly, because some systems have a `cd` executable, which has no effect.
  if (program === 'cd') {
    const text = `"cd" is a shell builtin; wrap the whole command line in sh -c '...'`;
    return { kind: 'notFound', text };
  }
  const folders = (env.PATH ?? pathDefault).split(delimiter);
  const files = program.includes('/') ? [program] : folders.map((folder) => join(folder, program));
  let obstacle: StartProblem = { kind: 'notFound', text: `"${program}" was not found` };
  for (const file of program === '' ? [] : files) {
    const state = await stateOf(file);
    if (state === 'missing') continue;
    if (state === 'refused') {
      obstacle = { kind: 'notRunnable', text: `"${program}" is not executable` };
      continue;
    }
    const interpreter = await interpreterOf(file);
    if (interpreter === undefined || (await stateOf(interpreter)) !== 'missing') return undefined;
    const text = `"${program}" requires the interpreter ${JSON.stringify(interpreter)}, which was not found`;
    obstacle = { kind: 'notFound', text };
  }
  return obstacle;
}

async function stateOf(file: string): Promise<'executable' | 'refused' | 'missing'> {
  try {
    await access(file, constants.X_OK);
    return (await stat(file)).isFile() ? 'executable' : 'refused';
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EACCES' ? 'refused' : 'missing';
  }
}

/**
 * Returns the program after `#!`, or undefined if there is none or the executable is unreadable.
 */
async function interpreterOf(file: string): Promise<string | undefined> {
  const handle = await open(file).catch(() => undefined);
  try {
    const read = await handle?.read({ buffer: Buffer.alloc(firstLineBytesMax) });
    return /^#![ \t]*([^ \t\n\0]+)/.exec(read?.buffer.toString() ?? '')?.[1];
  } finally {
    await handle?.close();
  }
}
