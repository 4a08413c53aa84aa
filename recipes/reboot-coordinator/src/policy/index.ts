/**
 * Decides which hosts may reboot, from the records of a fleet and the time. Has no I/O, so it also runs in browsers.
 */

export type { Opening } from './calendar/schedule.ts';
export * from './deprecated-exports.ts';
export { PolicyError } from './fault.ts';
export type { Labels } from './records/labels.ts';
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
} from './records/records.ts';
export type { Calendar, FleetPolicy, GroupPolicy, Limit } from './records/settings.ts';
export type { Block, BlockKind } from './rules/block.ts';
export type { Standstill } from './standstill.ts';
export type { FleetStatus, GroupStatus, HostStatus, StoppedVersion } from './status.ts';
