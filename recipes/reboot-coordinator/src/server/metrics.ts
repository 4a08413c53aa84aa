import { metricHeader, metricLabels, metricSample } from '@lockstep/client/internal';
import {
  diagnoseGroups,
  fleetProblems,
  type GroupDiagnosis,
} from '../policy/diagnosis/group-and-fleet-problems.ts';
import { firstOf, type HostProblem } from '../policy/diagnosis/host-problems.ts';
import { type Incident, incidentsIn } from '../policy/diagnosis/incidents.ts';
import { doubtKinds } from '../policy/diagnosis/problem-kinds.ts';
import { documentedProblemKind } from '../policy/documented/kinds.ts';
import type { Fleet } from '../policy/fleet/fleet.ts';
import { stateOf } from '../policy/records/host-phases.ts';
import { policyDefaults } from '../policy/records/policy-settings.ts';
import { hostStates } from '../policy/records/record-types.ts';
import type { NotificationCounts } from '../webhooks/notification.ts';
import type { FleetLockAnswered } from './fleetlock-handler.ts';

/** The values of the metrics. Metrics without a value are omitted. */
export interface FleetReadings {
  /** Undefined until the records have been read. */
  readonly fleet?: Fleet | undefined;
  /** Milliseconds since 1970 on the members' clock. */
  readonly now: number;
  /** Why no host with a member of the store may go down. */
  readonly memberFault?: string | undefined;
  /** True if no process is elected to grant slots. */
  readonly lacksCoordinator?: boolean | undefined;
  readonly contactAgeMs?: number | undefined;
  readonly answers?: FleetLockCounts | undefined;
  readonly notifications?: NotificationCounts | undefined;
}

/** Counts FleetLock responses for {@link fleetMetrics}. */
export class FleetLockCounts {
  readonly #counts = new Map<string, number>();

  count({ call, status, kind }: FleetLockAnswered): void {
    const labels = `call="${call}",code="${status}",kind="${kind}"`;
    this.#counts.set(labels, (this.#counts.get(labels) ?? 0) + 1);
  }

  rows(): readonly (readonly [labels: string, count: number])[] {
    return [...this.#counts].sort(([a], [b]) => (a < b ? -1 : 1));
  }
}

type Sample = readonly [labels: string, value: number];

/** Returns the metrics in the Prometheus text format. */
export function fleetMetrics(readings: FleetReadings): string {
  const { fleet, now, memberFault, lacksCoordinator, contactAgeMs, answers, notifications } =
    readings;
  const page = new MetricsPage();
  page.gauge('up', "Whether the fleet's records have been loaded.", [
    ['', fleet === undefined ? 0 : 1],
  ]);
  if (contactAgeMs !== undefined) {
    const help = 'Seconds since the store last responded with a quorum.';
    page.gauge('store_contact_age_seconds', help, [['', contactAgeMs / 1000]]);
  }
  if (fleet !== undefined) {
    for (const group of fleet.groups.values()) fleet.wake(group, now);
    const context = { now, memberFault, lacksCoordinator };
    const found = diagnoseGroups(fleet, context);
    found.sort((a, b) => (a.group.name < b.group.name ? -1 : 1));
    addFleetMetrics(page, fleet, found, now);
    addUnpatchedMetrics(page, found);
    addIncidents(page, incidentsIn(fleet, fleetProblems(fleet, context), found));
  }
  if (answers !== undefined) {
    const help =
      'FleetLock responses by call, HTTP status and kind; "ok" means the reboot was allowed.';
    page.counter('fleetlock_answers_total', help, answers.rows());
  }
  if (notifications !== undefined) {
    const { sent, failed, refused, lost } = notifications;
    page.counter('notifications_sent_total', 'Notifications accepted by webhooks.', [['', sent]]);
    const help = 'Failed attempts to send a notification.';
    page.counter('notifications_failed_total', help, [['', failed]]);
    page.counter(
      'notifications_refused_total',
      'Notifications dropped because a webhook rejected them.',
      [['', refused]],
    );
    page.counter('notifications_lost_total', 'History entries deleted before they could be sent.', [
      ['', lost],
    ]);
  }
  return page.text;
}

/** Returns one sample per group, with the number of host problems that match the predicate. */
function hostsWith(
  found: readonly GroupDiagnosis[],
  isChosen: (one: HostProblem) => boolean,
): Sample[] {
  return found.map(({ group, ofHosts }) => [
    metricLabels({ group: group.name }),
    ofHosts.filter(isChosen).length,
  ]);
}

function addFleetMetrics(
  page: MetricsPage,
  fleet: Fleet,
  found: readonly GroupDiagnosis[],
  now: number,
): void {
  const groups = found.map(({ group }) => group);
  const perGroup = (value: (group: (typeof groups)[number]) => number): Sample[] =>
    groups.map((group) => [metricLabels({ group: group.name }), value(group)]);
  const counts = groups.map((group) => {
    const states = new Map<string, number>();
    let oldest = now;
    for (const { phase } of group.hosts.values()) {
      states.set(stateOf(phase), (states.get(stateOf(phase)) ?? 0) + 1);
      if (phase.kind === 'waiting') oldest = Math.min(oldest, phase.request.at);
    }
    return { name: group.name, states, oldest };
  });
  page.gauge(
    'hosts',
    'Hosts by group and state.',
    counts.flatMap(({ name, states }) =>
      hostStates.map(
        (state): Sample => [metricLabels({ group: name, state }), states.get(state) ?? 0],
      ),
    ),
  );
  page.gauge(
    'hosts_disconnected',
    'Hosts in any state whose agent is disconnected, excluding agents stopped permanently.',
    hostsWith(found, ({ kind }) => kind === 'absent'),
  );
  page.gauge(
    'hosts_quarantined',
    'Hosts quarantined because repeated reboots did not help.',
    hostsWith(found, ({ kind }) => kind === 'quarantined'),
  );
  page.gauge('versions_blocked', 'Versions blocked after too many failed reboots.', [
    ['', fleet.blockedVersions.size],
  ]);
  page.gauge('groups_undeclared', 'Groups that hosts use but no operator has declared.', [
    ['', found.filter(({ ofGroup }) => firstOf(ofGroup, 'undeclared')).length],
  ]);
  page.gauge(
    'slots',
    'How many hosts in the group may be down at the same time.',
    perGroup(({ slots }) => slots),
  );
  page.gauge(
    'slots_taken',
    'Slots in use by rebooting hosts and hosts that are down.',
    perGroup(({ policy, usage }) => usage.taken(policy?.writeOff ?? policyDefaults.writeOff)),
  );
  page.gauge(
    'waiting',
    'Hosts waiting for a slot.',
    counts.map(({ name, states }) => [metricLabels({ group: name }), states.get('waiting') ?? 0]),
  );
  page.gauge(
    'oldest_waiting_seconds',
    'How long the longest-waiting host has been waiting; 0 if none are.',
    counts.map(({ name, oldest }) => [metricLabels({ group: name }), (now - oldest) / 1000]),
  );
  page.gauge(
    'breaker_open',
    "Whether failures have halted the group's rollout.",
    perGroup(({ isHalted }) => Number(isHalted)),
  );
  page.gauge(
    'paused',
    'Whether the group is paused.',
    perGroup(({ paused }) => Number(paused !== undefined)),
  );
  page.gauge('fleet_paused', 'Whether the fleet is paused.', [
    ['', Number(fleet.paused !== undefined)],
  ]);
  page.gauge('unreadable_records', 'Invalid records. No slots are granted while there are any.', [
    ['', fleet.unreadable.size],
  ]);
  page.gauge('webhooks_failing', 'Webhooks whose most recent notification was not delivered.', [
    ['', fleet.undelivered.size],
  ]);
  page.counter('grants_total', 'Slots granted so far.', [['', fleet.guard.grants]]);
}

/** Adds the metrics of hosts that stay unpatched although nothing has failed. */
function addUnpatchedMetrics(page: MetricsPage, found: readonly GroupDiagnosis[]): void {
  page.gauge(
    'hosts_cannot_tell',
    'Hosts that cannot tell whether they need a reboot, or that run an outdated kernel without requesting one.',
    hostsWith(found, ({ kind, needsPerson }) => needsPerson && doubtKinds.includes(kind)),
  );
  page.gauge(
    'stands_still',
    'Whether the group has waiting hosts that cannot reboot until an operator intervenes.',
    found.map(({ group, ofGroup }) => [
      metricLabels({ group: group.name }),
      Number(firstOf(ofGroup, 'stands-still') !== undefined),
    ]),
  );
}

function addIncidents(page: MetricsPage, incidents: readonly Incident[]): void {
  // Start with one zero sample, so that the metric exists even in a healthy fleet.
  const counts = new Map([[metricLabels({ kind: documentedProblemKind('version-blocked') }), 0]]);
  for (const { kind: cause, group } of incidents) {
    const kind = documentedProblemKind(cause);
    const labels = metricLabels(group === undefined ? { kind } : { kind, group });
    counts.set(labels, (counts.get(labels) ?? 0) + 1);
  }
  const help =
    'Incidents that need an operator, by root cause. Consequences are not counted again.';
  page.gauge('incidents', help, [...counts]);
}

class MetricsPage {
  text = '';

  gauge(name: string, help: string, samples: readonly Sample[]): void {
    this.#add(name, 'gauge', help, samples);
  }

  counter(name: string, help: string, samples: readonly Sample[]): void {
    this.#add(name, 'counter', help, samples);
  }

  #add(name: string, type: string, help: string, samples: readonly Sample[]): void {
    const whole = `lockstep_reboot_${name}`;
    this.text += `${metricHeader(whole, type, help)}\n`;
    for (const [labels, value] of samples) this.text += `${metricSample(whole, labels, value)}\n`;
  }
}
