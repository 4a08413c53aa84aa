import {
  AmbiguousError,
  type Client,
  ClosedError,
  DeadlineError,
  LockstepError,
  UnavailableError,
} from '@lockstep/client';

/** Returns whether a call has failed because the store does not answer. */
export function isOutage(error: unknown): boolean {
  if (error instanceof DeadlineError) return error.waitedFor === 'store';
  return error instanceof UnavailableError || error instanceof AmbiguousError;
}

/**
 * Returns a function that replaces the error of a closed client or session, whose stack shows who called `close`, by one that
 * shows the present caller. Other errors stay the same.
 */
export function closedErrorHere({ closing }: Client): (error: unknown) => unknown {
  // After an `await`, the stack can lack the caller. Before the client is closed, the error is not worth its time.
  const here = closing.aborted ? new ClosedError() : undefined;
  return (error) => {
    if (!(error instanceof ClosedError)) return error;
    return here ?? new ClosedError(closing.aborted ? undefined : error.message);
  };
}

/**
 * The lock is lost: another client may hold it. If `run` throws this error, `cause` is the error of the task, or `result` its
 * return value.
 */
export class LockLostError extends LockstepError {
  override readonly name = 'LockLostError';
  readonly result: unknown;
  constructor(
    message: string,
    details: { readonly cause?: unknown; readonly result?: unknown } = {},
  ) {
    super('lease_lost', message, { cause: details.cause });
    this.result = details.result;
  }
}

export function entryGone(key: string): LockLostError {
  return new LockLostError(`${key} does not exist: its lease has expired, or it was deleted`);
}

/** Code that runs under a lock tried to acquire the same lock, which would deadlock. */
export class ReentryError extends LockstepError {
  override readonly name = 'ReentryError';
  constructor(name: string) {
    super(
      'invalid_params',
      `the caller already runs under the lock ${JSON.stringify(name)} and would wait for itself; pass the held lock on instead`,
    );
  }
}

/**
 * Tasks wait for each other's locks. Acquire the locks together with `acquireAll`, or always in the
 * same order.
 *
 * The client finds circles of up to seven mutexes, if `run` has started their tasks.
 */
export class DeadlockError extends LockstepError {
  override readonly name = 'DeadlockError';
  constructor(wanted: string, held: string) {
    const [one, other] = [JSON.stringify(held), JSON.stringify(wanted)];
    super(
      'invalid_params',
      `deadlock: this task holds ${one} and waits for ${other}, whose holder waits for ${one}; use acquireAll, or acquire the locks in the same order everywhere`,
    );
  }
}

/** The declared limit differs from the stored limit of the semaphore. */
export class LimitMismatchError extends LockstepError {
  override readonly name = 'LimitMismatchError';
  readonly declared: number;
  readonly stored: { readonly limit: number; readonly declared: number };
  constructor(
    name: string,
    limits: {
      readonly declared: number;
      readonly stored: { readonly limit: number; readonly declared: number };
    },
  ) {
    const { declared, stored } = limits;
    const others =
      stored.limit === stored.declared
        ? `others declare ${stored.declared}`
        : `others declare ${stored.declared}, and the current limit is ${stored.limit}`;
    super(
      'invalid_params',
      `the limit of ${JSON.stringify(name)} is declared as ${declared} here, but ${others}; declare the same limit, resize the semaphore to ${declared}, or set onMismatch: 'adopt'`,
    );
    this.declared = declared;
    this.stored = stored;
  }
}

/** The semaphore does not exist, and no limit is declared to create it. */
export class NoLimitError extends LockstepError {
  override readonly name = 'NoLimitError';
  constructor(name: string) {
    super(
      'invalid_params',
      `the semaphore ${JSON.stringify(name)} does not exist; declare a limit to create it`,
    );
  }
}
