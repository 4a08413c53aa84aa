import { LockstepError } from '@lockstep/client';

/** A participant was lost before it left the double barrier. */
export class ParticipantLostError extends LockstepError {
  override readonly name = 'ParticipantLostError';
  /** The IDs of the lost participants, or empty if they are unknown. */
  readonly participants: readonly string[];
  constructor(message: string, participants: readonly string[]) {
    super('lease_lost', message);
    this.participants = participants;
  }
}

/** Another client with the same ID has replaced this participant or member. */
export class ReplacedError extends LockstepError {
  override readonly name = 'ReplacedError';
  constructor(message: string) {
    super('conflict', message);
  }
}

/** The countdown was reset during {@link Countdown.wait}. */
export class ResetError extends LockstepError {
  override readonly name = 'ResetError';
  constructor(name: string) {
    super('conflict', `the countdown ${JSON.stringify(name)} was reset before it reached 0`);
  }
}
