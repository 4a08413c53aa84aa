import { markdownTable } from '../markdown.ts';
import type { WideRow } from './stage.ts';

/** Returns the rows as a table, with the highest ratio to the baseline first. */
export function formatWide(rows: readonly WideRow[]): string {
  const ratioOf = ({ ms, baselineMs }: WideRow): number => ms / baselineMs;
  const hasReleased = rows.some(({ releasedMs }) => releasedMs !== undefined);
  const header = ['operation', 'through', 'ms', 'baseline', 'its ms', 'ratio'];
  const lines = rows
    .toSorted((one, other) => ratioOf(other) - ratioOf(one))
    .map((row) => [
      ...[row.operation, row.through, rounded(row.ms)],
      ...[row.baseline, rounded(row.baselineMs), rounded(ratioOf(row))],
      ...(hasReleased ? [rounded(row.releasedMs)] : []),
    ]);
  const table = markdownTable(hasReleased ? [...header, 'released ms'] : header, lines);
  return `time per operation on one member, divided by its baseline's\n${table}`;
}

function rounded(value = Number.NaN): string {
  return Number.isNaN(value) ? '' : value.toLocaleString('en', { maximumSignificantDigits: 3 });
}
