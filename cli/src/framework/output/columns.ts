/** Aligns rows under an upper-case heading, without borders. Returns nothing if there are no rows. */
export function columns(head: readonly string[], rows: readonly (readonly string[])[]): string[] {
  if (rows.length === 0) return [];
  const all = [head.map((name) => name.toUpperCase()), ...rows];
  const widths = head.map((_, at) =>
    all.reduce((widest, row) => Math.max(widest, row[at]?.length ?? 0), 0),
  );
  return all.map((row) =>
    row
      .map((cell, at) => cell.padEnd(widths[at] ?? 0))
      .join('  ')
      .trimEnd(),
  );
}
