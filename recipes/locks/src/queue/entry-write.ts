import {
  BusyError,
  type CallOptions,
  DeadlineError,
  InvalidError,
  LeaseLostError,
  LeaseNotFoundError,
  NoSpaceError,
  type Session,
  TooLargeError,
  UnavailableError,
} from '@lockstep/client';
import { onAbortWithoutEffect, type WriteCallOptions } from '@lockstep/client/internal';
import { LockLostError } from '../errors.ts';
import { removeIfWritten } from './background-removal.ts';

/** A write that fails with one of these errors has changed nothing. */
const errorsWithoutEffect = [
  BusyError,
  DeadlineError,
  InvalidError,
  LockLostError,
  NoSpaceError,
  TooLargeError,
  UnavailableError,
];

/** A call that creates queue entries, and its cleanup if it fails. */
export class EntryWrite {
  /** The options with which to make the call. */
  readonly options: WriteCallOptions;
  readonly #session: Session;
  #wasAbortedWithoutEffect: boolean;

  constructor(session: Session, { signal, timeoutMs }: CallOptions) {
    this.#session = session;
    this.#wasAbortedWithoutEffect = signal?.aborted === true;
    this.options = {
      signal,
      timeoutMs,
      [onAbortWithoutEffect]: () => {
        this.#wasAbortedWithoutEffect = true;
      },
    };
  }

  /**
   * Throws the error for the caller. If the keys may have been written, deletes them in the
   * background.
   */
  fail(keys: readonly string[], error: unknown): never {
    const { signal } = this.options;
    // An aborted call rejects with the signal's reason, which says nothing about the write.
    const wasAborted = signal?.aborted === true && error === signal.reason;
    if (!wasAborted && error instanceof LeaseNotFoundError) {
      // Mark the session as lost, so that the next acquisition opens a new one.
      this.#session.leaseGone();
      throw new LeaseLostError('the session was lost: its lease expired or was revoked', error);
    }
    const hadNoEffect = wasAborted
      ? this.#wasAbortedWithoutEffect
      : errorsWithoutEffect.some((kind) => error instanceof kind);
    if (!hadNoEffect) removeIfWritten(this.#session, keys);
    throw error;
  }
}
