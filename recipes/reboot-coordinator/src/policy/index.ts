/**
 * The public part of the policy, which decides which hosts may reboot from the records of a fleet
 * and the time. It has no I/O, so it also runs in browsers.
 */

export type { Opening } from './calendar/schedule.ts';
export type { Grant, HostRecord, Order, Stop, Verdict } from './documented/records.ts';
export type {
  BlockKind,
  FleetStatus,
  GroupStatus,
  HostStatus,
  Standstill,
  StoppedVersion,
  WaitReason,
} from './documented/status.ts';
export { PolicyError } from './policy-error.ts';
export type { Labels } from './records/labels.ts';
export type { Calendar, FleetPolicy, GroupPolicy, Limit } from './records/policy-settings.ts';
export type {
  Failure,
  FailureRecord,
  HistoryEntry,
  HistoryKind,
  HostState,
  RebootRequest,
  RefusedMachine,
} from './records/record-types.ts';
