/**
 * The public part of the policy, which decides which hosts may reboot from the records of a fleet
 * and the time. It has no I/O, so it also runs in browsers.
 */

export type { Opening } from './calendar/schedule.ts';
export type { Standstill } from './diagnosis/standstill.ts';
export type { FleetStatus, GroupStatus, HostStatus, StoppedVersion } from './diagnosis/status.ts';
export { PolicyError } from './policy-error.ts';
export type { Labels } from './records/labels.ts';
export type { Calendar, FleetPolicy, GroupPolicy, Limit } from './records/policy-settings.ts';
export type {
  Failure,
  FailureRecord,
  Grant,
  HistoryEntry,
  HistoryKind,
  HostRecord,
  HostState,
  Order,
  RebootRequest,
  RefusedMachine,
  Stop,
  Verdict,
} from './records/record-types.ts';
export type {
  BlockKind,
  WaitReason,
} from './rules/wait-reason.ts';
