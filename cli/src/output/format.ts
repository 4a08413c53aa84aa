import type { Context } from '../shell/context.ts';
import { UsageError } from '../shell/failure.ts';

/** Terminates each row with a newline. */
export function lines(rows: readonly (Uint8Array | string)[]): Uint8Array {
  return Buffer.concat(rows.flatMap((row) => [Buffer.from(row), newline]));
}

const newline = Buffer.from('\n');

/** Returns `1 key` or `2 keys`. */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

export function json(value: unknown): string {
  return `${JSON.stringify(value)}\n`;
}

/** Called by commands that do not support `--output table`. @throws UsageError if it is set. */
export function refuseTable({ output }: Context, command: string): void {
  if (output === 'table') {
    throw new UsageError(`"${command}" does not support --output table; use simple or json`);
  }
}
