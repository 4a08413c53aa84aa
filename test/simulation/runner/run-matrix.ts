import { type MatrixCommand, OptionError } from './sim-options.ts';

interface Checked {
  readonly violations: readonly string[];
}

export interface Matrix<Cell, Result extends Checked> {
  readonly cells: readonly Cell[];
  readonly legend: string;
  nameOf(cell: Cell): string;
  placeOf(cell: Cell): readonly [row: string, column: string];
  runCell(cell: Cell, seed: number): Promise<Result>;
  /** Describes the worst result over all seeds. */
  summaryOf(results: readonly Result[]): string;
}

/** Runs the chosen cells and prints a table. Returns the exit code. */
export async function runMatrix<Cell, Result extends Checked>(
  { cells, legend, nameOf, placeOf, runCell, summaryOf }: Matrix<Cell, Result>,
  { filters, first, seeds }: MatrixCommand,
): Promise<number> {
  const chosen = cells.filter((cell) => filters.every((word) => nameOf(cell).includes(word)));
  if (chosen.length === 0)
    throw new OptionError(`no cell matches; names look like "${nameOf(cells[0] as Cell)}"`);
  const rows: Record<string, Record<string, string>> = {};
  let failed = 0;
  for (const cell of chosen) {
    const results: Result[] = [];
    for (let seed = first; seed < first + seeds; seed++) {
      const result = await runCell(cell, seed);
      results.push(result);
      if (result.violations.length > 0)
        console.error(`${nameOf(cell)}, seed ${seed}: ${result.violations.join('; ')}`);
    }
    if (results.some(({ violations }) => violations.length > 0)) failed++;
    const [row, column] = placeOf(cell);
    rows[row] = { ...rows[row], [column]: summaryOf(results) };
  }
  console.table(rows);
  console.log(legend);
  console.log(`${chosen.length - failed} passed, ${failed} failed`);
  return failed === 0 ? 0 : 1;
}
