import { described } from '../../server/src/api/metrics/page.ts';
import { memberEventKinds } from '../../server/src/member/events.ts';
import { processEventKinds } from '../../server/src/start/log.ts';
import { code, page, table } from './markdown.ts';

export function metricsPage(): string {
  return page(
    '# Metrics',
    [
      '`GET /metrics` on the client port, or on a port of `--metrics-listen`, returns these metrics in the text format of',
      'Prometheus. Metrics with the prefix `etcd_` or `grpc_` have the meaning that they have in etcd.',
      '[Monitoring](../operate/monitoring.md) shows which ones to watch; there is also a list of [log events](log-events.md).',
    ].join('\n'),
    table(
      ['Name', 'Type', 'Meaning'],
      described.map(({ name, type, help }) => [code(name), type, help]),
    ),
  );
}

export function logEventsPage(): string {
  const events = Object.entries({ ...processEventKinds, ...memberEventKinds });
  return page(
    '# Log events',
    [
      'A member writes a line of JSON to standard output for each event. Each line has `time`, `level`, `member` (the name),',
      '`event` and `msg` (a sentence); the other fields are in the table. `--log-level` sets the lowest level that is written.',
      'Requests are not logged. A terminal shows only the time and the sentence; `lockstep serve | cat` shows the JSON.',
    ].join('\n'),
    table(
      ['Event', 'Level', 'Meaning and fields'],
      events.map(([name, { level, meaning }]) => [code(name), level, meaning]),
    ),
  );
}
