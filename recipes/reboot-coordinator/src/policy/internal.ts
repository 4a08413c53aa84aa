/** Internal policy exports for the CLI and the console, which may change in any version. */

export { pauseRemedy } from './blocks/failure-text.ts';
export { zonesOf } from './calendar/format-time.ts';
export { storedCalendar } from './calendar/normalize-window.ts';
export type { Opening } from './calendar/schedule.ts';
export { Schedule } from './calendar/schedule.ts';
export { hasDefaultPeriod, shortestPeriodOf } from './canary/period-length.ts';
export type { GroupProblem } from './diagnosis/group-and-fleet-problems.ts';
export { missingCanaryOf } from './diagnosis/group-and-fleet-problems.ts';
export { firstOf, type HostProblem, problemText } from './diagnosis/host-problems.ts';
export type { Incident, Symptom } from './diagnosis/incidents.ts';
export { manualRebootWaits } from './diagnosis/manual-reboot-waits.ts';
export { doubtKinds } from './diagnosis/problem-kinds.ts';
export type { FleetStatus, GroupStatus, HostStatus } from './diagnosis/status.ts';
export { statusOf } from './diagnosis/status.ts';
export { documentedGroup, documentedHost, documentedStatus } from './documented/convert-status.ts';
export { Fleet } from './fleet/fleet.ts';
export { PolicyError } from './policy-error.ts';
export {
  type GroupElsewhere,
  type OtherCoordinator,
  readSlotsElsewhere,
} from './records/imported-slots.ts';
export { FleetKeys } from './records/keys.ts';
export type { Labels } from './records/labels.ts';
export { hasLabels, parseLabels, showLabels } from './records/labels.ts';
export { parseLimit, showLimit } from './records/limit.ts';
export type { Calendar, FleetPolicy, GroupPolicy, Limit } from './records/policy-settings.ts';
export { policyDefaults, shownPolicy } from './records/policy-settings.ts';
export type {
  FailureRecord,
  HistoryEntry,
  HistoryKind,
  HostState,
  OperatorRequest,
} from './records/record-types.ts';
export { voterFault } from './rules/host-rules.ts';
export type { WaitKind, WaitReason } from './rules/wait-reason.ts';
export { parseWanted, type WantedVersion } from './wanted-version.ts';
