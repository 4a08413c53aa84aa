import type { ProcessReadings } from '../../metrics/readings.ts';
import { etcdRows } from './etcd-rows.ts';
import type { Readings, Row } from './exposition.ts';
import { contentType, expose, type Family } from './exposition.ts';
import { ownRows } from './own-rows.ts';
import { processRows } from './process-rows.ts';

/** Names, types and help texts of all metrics. */
export const described: readonly Omit<Family, 'samples'>[] = [
  ...etcdRows,
  ...ownRows,
  ...processRows,
];

export interface MetricsPage {
  readonly contentType: string;
  readonly body: string;
}

/** @param process omits the process metrics if undefined. */
export function metricsPage(readings: Readings, process: ProcessReadings | undefined): MetricsPage {
  const families = [
    ...filled(etcdRows, readings),
    ...filled(ownRows, readings),
    ...(process === undefined ? [] : filled(processRows, process)),
  ];
  return { contentType, body: expose(families) };
}

function filled<From>(rows: readonly Row<From>[], from: From): Family[] {
  return rows.map(({ name, type, help, read }) => {
    const values = read(from);
    return { name, type, help, samples: typeof values === 'number' ? [{ value: values }] : values };
  });
}
