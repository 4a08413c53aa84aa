import { DeniedError, type Session, UnauthenticatedError } from '@lockstep/client';

/**
 * Ends a session whose writes the store has refused for a whole TTL. Members refuse its renewals then, but an etcd may go on
 * renewing the lease. Its entries would block their queues for as long as the process lives.
 */
export class Refusals {
  readonly #session: Session;
  #since: number | undefined;

  constructor(session: Session) {
    this.#session = session;
  }

  /** Notes the result of a write. @returns true if the session has ended because of it. */
  note(error?: unknown): boolean {
    if (!(error instanceof DeniedError || error instanceof UnauthenticatedError)) {
      this.#since = undefined;
      return false;
    }
    const now = this.#session.client.clock.now();
    this.#since ??= now;
    if (now - this.#since < this.#session.ttlMs || this.#session.lost.aborted) return false;
    this.#session.giveUp(error);
    return true;
  }
}
