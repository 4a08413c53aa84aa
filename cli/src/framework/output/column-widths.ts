import stringWidth from 'string-width';

/** The padding on both sides of a cell, and one border. */
export const cellOverhead = 3;
/**
 * The minimum width of a truncated column. If that doesn't fit, each row is printed as its own
 * table.
 */
const cellWidthMin = 10;

/**
 * Returns column widths, including padding, that fit `terminalWidth`. The widest columns are
 * truncated first. Returns undefined if nothing has to be truncated, and 'vertical' if a column
 * would be too narrow.
 */
export function cellWidths(
  rows: readonly (readonly string[])[],
  terminalWidth: number,
): readonly number[] | undefined | 'vertical' {
  const natural = naturalWidths(rows);
  let left = terminalWidth - 1 - cellOverhead * natural.length;
  if (sum(natural) <= left) return undefined;
  const widths = natural.map(() => 0);
  const narrowFirst = natural.map((width, at) => ({ width, at })).sort((a, b) => a.width - b.width);
  for (const [taken, { width, at }] of narrowFirst.entries()) {
    const share = Math.floor(left / (natural.length - taken));
    const given = Math.min(width, share);
    if (given < width && given < cellWidthMin) return 'vertical';
    widths[at] = given + 2;
    left -= given;
  }
  return widths;
}

export function naturalWidths(rows: readonly (readonly string[])[]): number[] {
  const columns = Math.max(...rows.map((row) => row.length));
  return Array.from({ length: columns }, (_, at) =>
    Math.max(...rows.map((row) => stringWidth(row[at] ?? ''))),
  );
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, one) => total + one, 0);
}
