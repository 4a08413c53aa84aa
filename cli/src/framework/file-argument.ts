import { readFile } from 'node:fs/promises';
import { messageOf } from '@lockstep/client/internal/base';
import { UsageError } from './failure.ts';

/** Reads a file that an operand or a flag names. @throws UsageError */
export async function readFileArgument(file: string, flag?: string): Promise<Buffer> {
  try {
    return await readFile(file);
  } catch (error) {
    const reason = messageOf(error);
    throw new UsageError(`cannot read ${flag === undefined ? file : `${flag} ${file}`}: ${reason}`);
  }
}
