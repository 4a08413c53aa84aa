import { readFile } from 'node:fs/promises';
import { UsageError } from './failure.ts';

/** Reads a file that an operand or a flag names. @throws UsageError */
export async function readGivenFile(file: string, flag?: string): Promise<Buffer> {
  try {
    return await readFile(file);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new UsageError(`cannot read ${flag === undefined ? file : `${flag} ${file}`}: ${reason}`);
  }
}
