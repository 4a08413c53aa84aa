/** Barriers, countdowns and groups of processes. */
export {
  Barrier,
  type BarrierState,
  type CloseBarrierOptions,
} from './barrier.ts';
export { Countdown } from './countdown.ts';
export { DoubleBarrier, type DoubleBarrierOptions } from './double-barrier.ts';
export { Visit } from './double-barrier-leave.ts';
export { ParticipantLostError, ReplacedError, ResetError } from './errors.ts';
export { Group, type GroupChange, type JoinOptions, Member } from './group.ts';
export { Membership } from './membership.ts';
export type { WaitOptions } from './wait-timeout.ts';
