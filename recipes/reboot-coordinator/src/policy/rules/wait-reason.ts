import { localTimeText } from '../calendar/format-time.ts';
import { waitersText } from '../fleet/host-text.ts';
import { type OperatorRequest, operatorRequestText } from '../records/record-types.ts';

/** The kind of a {@link WaitReason}. Also used as a metric label, so the set must stay small. */
export type WaitKind =
  | 'unreadable'
  | 'clock'
  | 'no_coordinator'
  | 'undeclared_group'
  | 'paused'
  | 'window_closed'
  | 'halted'
  | 'gap'
  | 'full'
  | 'zone_full'
  | 'fleet_full'
  | 'backend'
  | 'members'
  | 'quarantined'
  | 'version_blocked'
  | 'canary'
  | 'condition'
  | 'absent'
  | 'unhealthy'
  | 'later'
  | 'behind'
  | 'next';

/**
 * A reason why a slot is not being granted. `until` is when the reason expires or will be
 * rechecked, if known.
 */
export interface WaitReason {
  readonly kind: WaitKind;
  readonly message: string;
  readonly until?: number | undefined;
  /** Whether the wait lasts until an operator intervenes. Not set for a pause. */
  readonly isLasting?: true | undefined;
  /** The blocked version, if that is the reason. */
  readonly version?: string | undefined;
  /** The ID of the canary that is down, if that is the reason. */
  readonly canary?: string | undefined;
  /** The end of `message`, if that is a command for which the console has a button. */
  readonly remedy?: string | undefined;
}

export function lastingReason(kind: WaitReason['kind'], message: string): WaitReason {
  return { kind, message, isLasting: true };
}

export function withRemedy(reason: WaitReason, remedy: string): WaitReason {
  return { ...reason, message: `${reason.message}; ${remedy}`, remedy };
}

/** Returns the message without the command that {@link withRemedy} appended. */
export function withoutRemedy({ message, remedy }: WaitReason): string {
  return remedy === undefined ? message : message.slice(0, -`; ${remedy}`.length);
}

/**
 * Says who is waiting and why, as in `db-1 has failed on 6.1.0-32, so db-2 and db-3 are waiting`.
 * Most reasons go at the end of the sentence instead, because they may end with a remedy.
 */
export function waitSentence(
  names: readonly string[],
  { kind, message, isLasting }: WaitReason,
): string {
  const isLimit = kind === 'full' || kind === 'zone_full' || kind === 'fleet_full';
  const who = waitersText(names);
  return isLimit && isLasting ? `${message}, so ${who}` : `${who} because ${message}`;
}

/**
 * Returns whether a wait reason comes from the maintenance windows, which an operator's request can
 * override.
 */
export function isWindowReason({ kind }: WaitReason): boolean {
  return kind === 'window_closed' || kind === 'clock';
}

/**
 * Returns the wait reason for a pause.
 * @param scope the options of `lockstep reboot resume` that end the pause.
 */
export function pausedReason(
  what: string,
  pause: OperatorRequest,
  scope: string,
  timeZone: string,
): WaitReason {
  const { until } = pause;
  const end = until === undefined ? '' : `, until ${localTimeText(until, timeZone)}`;
  const message = `${what} is paused by ${operatorRequestText(pause)}${end}`;
  return withRemedy(
    { kind: 'paused', message },
    `to continue, run lockstep reboot resume ${scope}`,
  );
}

export const noCoordinator: WaitReason = {
  kind: 'no_coordinator',
  message:
    'no coordinator is running; the agents should elect one within a minute. If they do not, check their logs, start an agent without --no-coordinate, or run "lockstep reboot serve --no-fleetlock"',
};
