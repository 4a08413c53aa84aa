import type { Row, Scenario } from './model.ts';
import { describe } from './scenarios.ts';
import { type Shares, shareNames } from './shares.ts';
import { median } from './statistics.ts';
import { type Summary, startsCold } from './table.ts';

interface Cell {
  readonly line: string;
  readonly column: string;
  readonly text: string;
}

/** Returns the ratios to etcd as a table in Markdown: a line for each load, a column for each size and version. */
export function formatRatios(summaries: readonly Summary[]): string {
  const compared = summaries.filter(({ row }) => row.system !== 'etcd');
  const cells = [
    ...compared.map((summary) => cellOf(summary, '', summary.ratio)),
    ...compared
      .filter(({ row }) => startsCold(row.scenario) && row.system !== 'gateway')
      .map((summary) => cellOf(summary, ', first second', summary.firstSecondRatio)),
  ];
  const lines = [...new Set(cells.map(({ line }) => line))];
  const columns = [...new Set(cells.map(({ column }) => column))];
  const textAt = (line: string, column: string): string =>
    cells.find((cell) => cell.line === line && cell.column === column)?.text ?? '';
  return markdownTable(
    ['', ...columns],
    lines.map((line) => [line, ...columns.map((column) => textAt(line, column))]),
  );
}

function cellOf({ row }: Summary, suffix: string, ratio: number | undefined): Cell {
  const { scenario, system, load } = row;
  const line = [
    describe(scenario),
    load.putsUnderWay > 0 && `${load.putsUnderWay} under way`,
    load.driver === 'grpc' && 'gRPC',
    system === 'gateway' && 'through a gateway',
    load.driver === 'numbered' && 'exactly once',
  ];
  const size = sizeOf(scenario);
  return {
    line: line.filter(Boolean).join(', ') + suffix,
    column: system === 'released' ? `${size}, released` : size,
    text: ratio?.toFixed(2) ?? '-',
  };
}

/** Returns the CPU time per operation of all processes, and its shares, as a table in Markdown. */
export function formatShares(rows: readonly Row[]): string {
  const lines = rows.map(({ scenario, system, runs }) => {
    const micros = runs.map(
      (run) => ((run.serverCores + run.driverCores) * 1e6) / run.operationsPerSecond,
    );
    const percent = (name: keyof Shares): string =>
      `${Math.round(100 * median(runs.map(({ shares }) => shares?.[name] ?? 0)))} %`;
    const title = `${describe(scenario)}, ${sizeOf(scenario)}, ${system}`;
    return [title, `${(median(micros) / 1000).toFixed(2)} ms`, ...shareNames.map(percent)];
  });
  return markdownTable(['', 'CPU time', ...shareNames], lines);
}

function sizeOf({ members }: Scenario): string {
  return members === 1 ? '1 member' : `${members} members`;
}

export function markdownTable(
  header: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  const lines = [header, header.map(() => '---'), ...rows];
  return lines.map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}
