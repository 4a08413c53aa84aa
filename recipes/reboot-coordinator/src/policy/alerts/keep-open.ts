/** Missing bad news is not good news: keeps alerts open while their cause merely can't be seen. */
import type { FleetStatus } from '../diagnosis/status.ts';
import { type AlertCondition, standstillId, subjectOf } from './alert-conditions.ts';
import type { OpenAlert } from './reconcile-alerts.ts';

/** Returns the conditions, with additions that keep open alerts open but raise no new one. */
export function keepingOpen(
  conditions: readonly AlertCondition[],
  open: readonly OpenAlert[],
  status: FleetStatus,
): AlertCondition[] {
  const vanished = new Set(open.flatMap(({ covers }) => covers));
  for (const { id } of conditions) vanished.delete(id);
  return [
    ...withPausedStandstills(conditions, open, status),
    ...unsettledSubjects(status).map((subject) => standIn(`unsettled/${subject}`, [subject])),
    ...maskedIds(status).flatMap((id) => (vanished.has(id) ? standIn(id, []) : [])),
  ];
}

/** Returns the ID of the incident of a host that has an update which it doesn't apply. */
export function outdatedId(host: string | undefined): string {
  return `outdated/${host}`;
}

function unsettledSubjects({ hosts, paused }: FleetStatus): string[] {
  return [
    // A retry that is in progress has not succeeded yet.
    ...hosts.filter((host) => host.slot && host.request?.gaveBack).map(({ id }) => ({ host: id })),
    // The coordinator pauses the fleet after a restore.
    ...(paused?.by === 'coordinator' ? [{}] : []),
  ].map(subjectOf);
}

/** Returns the IDs of the conditions that couldn't show right now, even if they lasted. */
function maskedIds({ hosts, groups, policy: ofFleet }: FleetStatus): string[] {
  return [
    // A host that is busy with another update doesn't say whether it is still outdated.
    ...hosts
      .filter(({ request, patchIssue }) => request ?? patchIssue)
      .map(({ id }) => outdatedId(id)),
    // A group's conditions are checked only while its window is open.
    ...groups
      .filter(({ waiting, opening }) => waiting > 0 && opening?.isOpen === false)
      .filter(({ policy }) => policy?.conditions?.length || ofFleet.conditions?.length)
      .map(({ name }) => standstillId(name, { waitKind: 'condition' })),
  ];
}

/**
 * An alert learns what it covers at the next check. If its group was paused before that, the
 * standstill is gone, so the alert covers the group's outages instead.
 */
function withPausedStandstills(
  conditions: readonly AlertCondition[],
  open: readonly OpenAlert[],
  { groups, paused }: FleetStatus,
): AlertCondition[] {
  const isNew = (group: string): boolean =>
    open.some(({ subject, covers }) => subject === subjectOf({ group }) && covers.length === 0);
  const standing = groups.filter((one) => (one.paused ?? paused) && isNew(one.name));
  return conditions.map((one) => {
    const { group, isDown } = one.alert;
    const isCause = isDown && standing.some(({ name }) => name === group);
    return isCause ? { ...one, subjects: [...one.subjects, subjectOf({ group })] } : one;
  });
}

function standIn(id: string, subjects: readonly string[]): AlertCondition {
  const alert = { kind: 'stands still' } as const;
  return { id, incident: id, subjects, graceMs: Infinity, alert, isAnnounced: true };
}
