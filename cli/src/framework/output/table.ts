import type { Io } from '../io.ts';
import { colorsOf } from './colors.ts';

/**
 * On a terminal, the widest columns are truncated to fit. If columns would be too narrow, each row
 * becomes a table of its own, with one line per column.
 */
export async function table(
  io: Io,
  head: readonly string[],
  rows: readonly (readonly string[])[],
): Promise<string> {
  const { default: Table } = await import('cli-table3');
  const { bold } = colorsOf(io);
  const draw = (
    cells: readonly (readonly string[])[],
    heading: readonly string[],
    widths: readonly number[] | undefined,
  ): string => {
    const drawn = new Table({
      head: heading.map(bold),
      style: { head: [], border: [] },
      // No borders between rows.
      chars: { mid: '', 'left-mid': '', 'mid-mid': '', 'right-mid': '' },
      colWidths: widths === undefined ? [] : [...widths],
    });
    drawn.push(...cells.map((row) => [...row]));
    return `${drawn.toString()}\n`;
  };
  const terminalWidth = io.stdout.isTTY === true ? io.stdout.columns : undefined;
  if (terminalWidth === undefined) return draw(rows, head, undefined);
  const { cellOverhead, cellWidths, naturalWidths } = await import('./column-widths.ts');
  // Cut cells to the terminal's width first, because measuring very long ones is slow.
  const short = rows.map((row) => row.map((cell) => cell.slice(0, terminalWidth)));
  const widths = cellWidths([head, ...short], terminalWidth);
  if (widths !== 'vertical') return draw(short, head, widths);
  const vertical = short.map((row) => head.map((name, at) => [name, row[at] ?? '']));
  const [name = 0] = naturalWidths(head.map((one) => [one]));
  const value = Math.max(terminalWidth - name - 2 * cellOverhead - 1, 1);
  return vertical
    .map((cells) => {
      const natural = naturalWidths(cells)[1] ?? 0;
      const named = cells.map(([first = '', second = '']) => [bold(first), second]);
      return draw(named, [], [name + 2, Math.min(natural, value) + 2]);
    })
    .join('');
}
