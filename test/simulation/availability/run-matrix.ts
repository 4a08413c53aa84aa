import { OptionError, type SimCommand } from '../sim-options.ts';
import { type Cell, type CellResult, cells, nameOf, runCell } from './matrix.ts';
import { routes } from './stage.ts';

/** Prints the longest interruption in each cell over all seeds. Returns the exit code. */
export async function runMatrix({
  filters,
  first,
  seeds,
}: SimCommand & { type: 'availability' }): Promise<number> {
  const chosen = cells.filter((cell) => filters.every((word) => nameOf(cell).includes(word)));
  if (chosen.length === 0)
    throw new OptionError(`no cell matches; names look like "${nameOf(cells[0] as Cell)}"`);
  const rows: Record<string, Record<string, string>> = {};
  let failed = 0;
  for (const cell of chosen) {
    const results: CellResult[] = [];
    for (let seed = first; seed < first + seeds; seed++) {
      const result = await runCell(cell, seed);
      results.push(result);
      if (result.violations.length > 0)
        console.error(`${nameOf(cell)}, seed ${seed}: ${result.violations.join('; ')}`);
    }
    if (results.some(({ violations }) => violations.length > 0)) failed++;
    const row = `${cell.platform}: ${cell.fault}, ${cell.role}`;
    rows[row] = { ...rows[row], [cell.route]: summaryOf(results) };
  }
  console.table(rows, routes);
  console.log('Longest interruption in seconds. L: a lock was lost. E: a call failed.');
  console.log(`${chosen.length - failed} passed, ${failed} failed`);
  return failed === 0 ? 0 : 1;
}

function summaryOf(results: readonly CellResult[]): string {
  const seconds = Math.max(...results.map(({ longestMs }) => longestMs)) / 1_000;
  const lost = results.some(({ locksLost }) => locksLost > 0) ? ' L' : '';
  const errors = results.some(({ failedCalls }) => failedCalls > 0) ? ' E' : '';
  return `${seconds.toFixed(1)}${lost}${errors}`;
}
