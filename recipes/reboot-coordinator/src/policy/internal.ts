/** Internal policy exports for the CLI and the console, which may change in any version. */

export { pauseRemedy } from './blocks/failure-text.ts';
export { zonesOf } from './calendar/format-time.ts';
export { storedCalendar } from './calendar/normalize-window.ts';
export { Schedule } from './calendar/schedule.ts';
export type { GroupProblem } from './diagnosis/group-and-fleet-problems.ts';
export { missingCanaryOf } from './diagnosis/group-and-fleet-problems.ts';
export { firstOf, type HostProblem, problemText } from './diagnosis/host-problems.ts';
export type { Incident, Symptom } from './diagnosis/incidents.ts';
export { manualRebootWaits } from './diagnosis/manual-reboot-waits.ts';
export { doubtKinds } from './diagnosis/problem-kinds.ts';
export { statusOf } from './diagnosis/status.ts';
export { Fleet } from './fleet/fleet.ts';
export * from './index.ts';
export {
  type GroupElsewhere,
  type OtherCoordinator,
  readSlotsElsewhere,
} from './records/imported-slots.ts';
export { FleetKeys } from './records/keys.ts';
export { hasLabels, parseLabels, showLabels } from './records/labels.ts';
export { parseLimit, showLimit } from './records/limit.ts';
export { policyDefaults, shownPolicy } from './records/policy-settings.ts';
export { voterFault } from './rules/host-rules.ts';
