import { exporterGauges } from '../../cli/src/exporter/metrics.ts';
import { metricDescriptions } from '../../server/src/api/metrics/render-metrics.ts';
import { memberEventKinds } from '../../server/src/member/log-events.ts';
import { processEventKinds } from '../../server/src/start/logger.ts';
import { fleetMetricsSection } from './fleet-metrics.ts';
import { code, page, table } from './markdown.ts';

export function metricsPage(): string {
  return page(
    '# Metrics',
    [
      '`GET /metrics` returns the metrics of a [member](#member-metrics), the [exporter](#job-election-and-lock-metrics) or a [fleet](#fleet-metrics) in the Prometheus text format.',
      '[Monitoring](../operate/monitoring.md) explains which metrics to watch, and [Log events](log-events.md) describes the log output.',
    ].join('\n'),
    '## Member metrics',
    [
      'A member serves these metrics on its client port and on every `--metrics-listen` address.',
      'Those prefixed with `etcd_` or `grpc_` have the same meaning as in etcd.',
    ].join('\n'),
    table(
      ['Name', 'Type', 'Description'],
      metricDescriptions.map(({ name, type, help }) => [code(name), type, help]),
    ),
    '## Job, election and lock metrics',
    '[`lockstep exporter`](../operate/monitoring.md#jobs-elections-and-locks) serves these gauges.',
    table(
      ['Name', 'Type', 'Labels', 'Description'],
      Object.entries(exporterGauges).map(([name, { labels, help }]) => [
        code(name),
        'gauge',
        labels.map(code).join(', '),
        help,
      ]),
    ),
    ...fleetMetricsSection(),
  );
}

export function logEventsPage(): string {
  const events = Object.entries({ ...processEventKinds, ...memberEventKinds });
  return page(
    '# Log events',
    [
      'For each event, a member writes one line of JSON to standard output. Every line has the fields `time`, `level`,',
      '`member` (the member name), `event` and `msg` (a human-readable message). The table lists the additional fields for',
      'each event. The fields `of`, `to`, `peer` and `leader` hold a member name, and `ofId`, `toId`, `peerId` and `leaderId`',
      'hold the corresponding member ID.',
      '',
      '`--log-level` sets the minimum level to log. Reads and writes of keys are not logged. If standard output is a',
      'terminal, the member prints only the time and the message. To see the JSON in a terminal, run `lockstep serve | cat`.',
    ].join('\n'),
    table(
      ['Event', 'Level', 'Description and fields'],
      events.map(([name, { level, meaning }]) => [code(name), level, meaning]),
    ),
  );
}
