import { described } from '../../server/src/api/metrics/page.ts';
import { memberEventKinds } from '../../server/src/member/events.ts';
import { processEventKinds } from '../../server/src/start/log.ts';
import { code, page, table } from './markdown.ts';

export function metricsPage(): string {
  return page(
    '# Metrics',
    [
      '`GET /metrics` returns the metrics below in the text format of Prometheus. A member serves this path on its client port,',
      'and on each port that you set with `--metrics-listen`. Metrics that begin with `etcd_` or `grpc_` mean the same as in etcd.',
      '[Monitoring](../operate/monitoring.md) explains which metrics to watch. [Log events](log-events.md) describes the log.',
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
      'For each event, a member writes one line of JSON to standard output. Every line has the fields `time`, `level`,',
      '`member` (the name of the member), `event` and `msg` (a sentence for people). The table lists the additional fields of',
      'each event. The fields `of`, `to`, `peer` and `leader` hold the name of a member. `ofId`, `toId`, `peerId` and `leaderId`',
      "hold that member's id.",
      '',
      '`--log-level` sets the lowest level that the member writes. The member does not log requests. If standard output is a',
      'terminal, the member prints only the time and the sentence. To see the JSON in a terminal, run `lockstep serve | cat`.',
    ].join('\n'),
    table(
      ['Event', 'Level', 'Meaning and fields'],
      events.map(([name, { level, meaning }]) => [code(name), level, meaning]),
    ),
  );
}
