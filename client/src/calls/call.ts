import {
  formatRequest,
  type HeartbeatParams,
  type MethodName,
  type ParamsOf,
} from '../../protocol/index.ts';
import type { Deadline } from '../base/timeout.ts';
import type { LockstepError } from '../errors/errors.ts';
import type { RequestNumber } from './exactly-once.ts';

export interface CallOptions {
  /**
   * Timeout in milliseconds, including retries. Default: the client's `callTimeoutMs`.
   *
   * If this process's event loop is blocked for more than a tenth of the timeout, that time does
   * not count, up to 20 times per call. For a strict limit, pass a `signal`.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Cancels the call, which then rejects with the signal's abort reason. A write that has already
   * been sent may still be applied.
   */
  readonly signal?: AbortSignal | undefined;
}

/**
 * The key of an option for recipes. An aborted call rejects with the signal's reason, which doesn't
 * say whether a write needs to be undone. The symbol is registered, because the recipe may use
 * another copy of this package than the client does.
 */
export const onAbortWithoutEffect: unique symbol = Symbol.for('lockstep.onAbortWithoutEffect');

export interface WriteCallOptions extends CallOptions {
  /** Called if the signal cancels a pending write that was not applied and never will be. */
  readonly [onAbortWithoutEffect]?: (() => void) | undefined;
}

export interface Call extends Deadline {
  readonly id: number;
  readonly method: MethodName;
  /** The encoded request, without its request number. */
  readonly frame: string;
  readonly idempotent: boolean;
  readonly numbered: boolean;
  readonly resolve: (result: unknown) => void;
  readonly reject: (reason: unknown) => void;
  attempts: number;
  ticket: RequestNumber | undefined;
  /** The `turn` parameter of a lock request, as JSON. */
  turn: string | undefined;
  /**
   * The call's parameter for an early handoff, as JSON. It is sent only to a member that offers it.
   */
  handoff: string | undefined;
  /** True if an earlier attempt may have been applied. */
  uncertain: boolean;
  lastError: LockstepError | undefined;
  release: (() => void) | undefined;
  cancelRetry: (() => void) | undefined;
}

type CallInit = Pick<Call, 'id' | 'method' | 'idempotent' | 'numbered' | 'timeoutMs'> &
  Pick<Call, 'resolve' | 'reject'> & { readonly startedAt: number };

export function newCall<Name extends MethodName>(
  given: CallInit & { readonly method: Name },
  params: ParamsOf<Name>,
): Call {
  const { id, method, idempotent, numbered, timeoutMs, startedAt, resolve, reject } = given;
  return {
    id,
    method,
    idempotent,
    numbered,
    timeoutMs,
    deadlineAt: startedAt + timeoutMs,
    checkedAt: startedAt,
    blocks: 0,
    resolve,
    reject,
    frame: formatRequest(id, method, params),
    attempts: 0,
    ticket: undefined,
    turn: undefined,
    handoff: undefined,
    uncertain: false,
    lastError: undefined,
    release: undefined,
    cancelRetry: undefined,
  };
}

/** Returns the request frame, adding the params that vary by attempt and member. */
export function frameOf(
  { frame, ticket, turn, handoff }: Call,
  { offersHandoff }: Partial<HeartbeatParams>,
): string {
  let more = turn === undefined ? '' : `,"turn":${turn}`;
  if (handoff && offersHandoff) more += `,${handoff}`;
  if (ticket !== undefined) more += `,"once":${ticket.ledger.once(ticket)}`;
  if (more === '') return frame;
  // The params are empty if a JavaScript caller has omitted a required argument.
  const start = frame.slice(0, -2);
  return `${start}${start.endsWith('{') ? more.slice(1) : more}}}`;
}

export function isTooLarge(frame: string, bytesMax: number): boolean {
  // A UTF-16 unit takes at most three bytes in UTF-8, so most frames need not be encoded here.
  if (frame.length * 3 <= bytesMax) return false;
  return new TextEncoder().encode(frame).length > bytesMax;
}

/**
 * Returns true if a write that an overloaded member rejected should be left to time out. A retry
 * this close to the deadline would probably turn a definite failure into an ambiguous one.
 */
export function isTooLateToRetry(call: Call, retryAt: number): boolean {
  if (call.idempotent || call.uncertain || call.lastError?.code !== 'too_many_requests')
    return false;
  return call.deadlineAt - retryAt < Math.min(1_000, call.timeoutMs / 5);
}
