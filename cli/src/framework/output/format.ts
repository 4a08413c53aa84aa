/** Terminates each row with a newline. */
export function lines(rows: readonly (Uint8Array | string)[]): Uint8Array {
  return Buffer.concat(rows.flatMap((row) => [Buffer.from(row), newline]));
}

const newline = Buffer.from('\n');

/** Returns `1 key` or `2 keys`. */
export function pluralize(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
