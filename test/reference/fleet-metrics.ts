import { Fleet, FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import {
  FleetLockCounts,
  fleetMetrics,
} from '../../recipes/reboot-coordinator/src/server/metrics.ts';
import { code, table } from './markdown.ts';

export function fleetMetricsSection(): string[] {
  const text = sampleScrape();
  const headers = [...text.matchAll(/^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)$/gm)];
  return [
    '## Fleet metrics',
    [
      '[`lockstep reboot serve`](../reboots/notifications.md#metrics) serves these metrics. To find out when someone has',
      'to act, use `lockstep_reboot_incidents`. An [incident](../reboots/notifications.md#incidents) that is limited to one group also has a `group` label.',
    ].join('\n'),
    table(
      ['Name', 'Type', 'Labels', 'Description'],
      headers.map(([, name, help, type]) => [code(name), type, labelsOf(name, text), help]),
    ),
  ];
}

/** Supplies every reading, because a metric without a value is omitted. */
function sampleScrape(): string {
  const fleet = new Fleet(new FleetKeys());
  fleet.apply(fleet.keys.group('web'), JSON.stringify({ limit: { count: 1 } }), 1);
  const answers = new FleetLockCounts();
  answers.count({ call: 'pre-reboot', status: 200, kind: 'ok' });
  const notifications = { sent: 0, failed: 0, refused: 0, lost: 0 };
  return fleetMetrics({ fleet, now: 0, contactAgeMs: 0, answers, notifications });
}

function labelsOf(name: string, scrape: string): string {
  const sample = scrape.split('\n').find((line) => line.startsWith(`${name}{`)) ?? '';
  return (sample.match(/\w+(?==")/g) ?? []).map(code).join(', ');
}
