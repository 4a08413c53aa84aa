/** Classifies each kind of problem. A new kind doesn't compile until it has a row here. */
import type { HistoryKind } from '../records/record-types.ts';
import type { FleetProblem, GroupProblem } from './group-and-fleet-problems.ts';
import type { HostProblem } from './host-problems.ts';

export type ProblemKind = (HostProblem | GroupProblem | FleetProblem)['kind'];

interface ProblemTraits {
  /** The position within an incident, lowest first, so that causes precede their consequences. */
  readonly rank: number;
  /**
   * The alert for an incident that this problem leads, or undefined for none. The grace periods are
   * in `alert-conditions.ts`.
   */
  readonly alert: HistoryKind | undefined;
  /** The event that causes the problem already writes a history entry of the alert's kind. */
  readonly isAnnounced?: boolean | undefined;
  /** The host is out of service. All such problems of one host have the same root cause. */
  readonly isOutage?: boolean | undefined;
  /** Reported even for a paused host. Other problems are expected while someone is working on it. */
  readonly ignoresPause?: boolean | undefined;
  /** The host may be unpatched even if it has no reboot request. */
  readonly mayBeUnpatched?: boolean | undefined;
}

/** The rank of problems that are consequences or stand alone. */
const last = 9;

export const problemTraits: Readonly<Record<ProblemKind, ProblemTraits>> = {
  // Hosts
  failed: { rank: 1, alert: 'failed', isAnnounced: true, isOutage: true, ignoresPause: true },
  overdue: { rank: 1, alert: 'overdue', isAnnounced: true, isOutage: true, ignoresPause: true },
  // Counts as an outage because the canary keeps going down and coming back.
  'stuck-canary': { rank: 2, alert: 'stands still', isOutage: true, ignoresPause: true },
  absent: { rank: 3, alert: 'cannot tell', isOutage: true },
  unhealthy: { rank: 3, alert: 'cannot tell', isOutage: true },
  quarantined: { rank: 4, alert: 'quarantined', ignoresPause: true },
  clone: { rank: last, alert: 'id in use twice', isAnnounced: true, ignoresPause: true },
  refused: { rank: last, alert: 'id in use twice', isAnnounced: true, ignoresPause: true },
  'gave-back': { rank: last, alert: 'given back', isAnnounced: true },
  'long-wait': { rank: last, alert: 'long wait', isAnnounced: true, ignoresPause: true },
  silent: { rank: last, alert: 'cannot tell' },
  outdated: { rank: last, alert: 'cannot tell', mayBeUnpatched: true },
  'no-balancer': { rank: last, alert: 'cannot tell', mayBeUnpatched: true },
  'cannot-tell': { rank: last, alert: 'cannot tell', mayBeUnpatched: true },
  left: { rank: last, alert: undefined },
  starting: { rank: last, alert: undefined },
  'no-checks': { rank: last, alert: undefined },

  // Groups and the fleet
  halted: { rank: 4, alert: 'breaker open', isAnnounced: true },
  undeclared: { rank: 4, alert: 'unknown group' },
  'needs-token': { rank: 4, alert: 'stands still' },
  'version-blocked': { rank: 5, alert: 'version blocked', isAnnounced: true },
  'stands-still': { rank: 6, alert: 'stands still' },
  'unseen-balancer': { rank: last, alert: undefined },
  // A failing webhook can't deliver an alert about itself.
  undelivered: { rank: last, alert: undefined },
};

/** The problem kinds that mean a host may be unpatched even if it has no reboot request. */
export const doubtKinds: readonly HostProblem['kind'][] = (
  Object.keys(problemTraits) as ProblemKind[]
).filter((kind): kind is HostProblem['kind'] => problemTraits[kind].mayBeUnpatched === true);
