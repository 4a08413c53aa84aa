import type { ProcessReadings } from '../../metrics/metric-types.ts';
import { etcdMetrics } from './etcd-metrics.ts';
import { lockstepMetrics } from './lockstep-metrics.ts';
import { processMetrics } from './process-metrics.ts';
import type { Metric, Readings } from './prometheus-format.ts';
import { contentType, formatMetrics, type MetricFamily } from './prometheus-format.ts';

/** Names, types and help texts of all metrics. */
export const metricDescriptions: readonly Omit<MetricFamily, 'samples'>[] = [
  ...etcdMetrics,
  ...lockstepMetrics,
  ...processMetrics,
];

export interface MetricsPage {
  readonly contentType: string;
  readonly body: string;
}

/** Returns the `/metrics` response. Process metrics are omitted if `process` is undefined. */
export function renderMetrics(
  readings: Readings,
  process: ProcessReadings | undefined,
): MetricsPage {
  const families = [
    ...collect(etcdMetrics, readings),
    ...collect(lockstepMetrics, readings),
    ...(process === undefined ? [] : collect(processMetrics, process)),
  ];
  return { contentType, body: formatMetrics(families) };
}

function collect<From>(rows: readonly Metric<From>[], from: From): MetricFamily[] {
  return rows.map(({ name, type, help, read }) => {
    const values = read(from);
    return { name, type, help, samples: typeof values === 'number' ? [{ value: values }] : values };
  });
}
