/**
 * Decides which hosts may reboot, from the records of a fleet and the time. Has no I/O, so it also
 * runs in browsers.
 */

export type { Opening } from './calendar/schedule.ts';
export * from './deprecated-exports.ts';
export type { Standstill } from './diagnosis/stalled-rollout.ts';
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
  /** @deprecated Use `WaitReason`. */ WaitReason as Block,
} from './rules/wait-reason.ts';
