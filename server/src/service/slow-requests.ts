/** Logs slow requests, in bounded memory and lines. */
import { RequestError } from '@lockstep/client/internal/protocol';
import type { Cancel, Clock } from '../io-interfaces.ts';
import type { KeyRange } from '../store.ts';
import { listed, userFieldsOf } from './audit/audit-log.ts';
import { type AuditFields, rangeFields, shortened } from './audit/audited-requests.ts';
import type { Caller } from './caller.ts';

/** Far above the latency of a healthy member, even with a slow disk or distant peers. */
export const slowMs = 1_000;
const periodMs = 60_000;
/** How many combinations of method, user and address get their own lines in one period. */
const sourcesMax = 20;

/** The fields of a request that select keys, in the format of the store or of the JSON protocol. */
interface Selector {
  readonly key?: unknown;
  readonly rangeEnd?: unknown;
  readonly prefix?: unknown;
  readonly under?: unknown;
}

export interface RequestOrigin {
  readonly caller: Caller;
  readonly request: object;
  /**
   * Converts the request's selectors, unless they have the store's format already.
   * @throws RequestError
   */
  readonly decodeRange?: ((selector: never) => KeyRange) | undefined;
}

export interface SlowRequest extends RequestOrigin {
  readonly method: string;
  /** `ok` or an error code. */
  readonly outcome: string;
  readonly durationMs: number;
}

/** The slow requests that have not been logged yet. */
interface Backlog {
  count: number;
  slowest: (AuditFields & { readonly durationMs: number }) | undefined;
}

/**
 * The first slow request of each method, user and address is logged immediately. The others are
 * added up until the end of the period, and represented by the slowest, which is the likeliest cause.
 */
export class SlowRequests {
  readonly #clock: Pick<Clock, 'every'>;
  readonly #write: (sentence: string, fields: AuditFields) => void;
  readonly #sources = new Map<string, Backlog>();
  /** The requests of the sources beyond the limit. */
  #others = emptyBacklog();
  #cancel: Cancel | undefined;
  #isClosed = false;

  constructor(clock: Pick<Clock, 'every'>, write: (sentence: string, fields: AuditFields) => void) {
    this.#clock = clock;
    this.#write = write;
  }

  add(slow: SlowRequest): void {
    // A timer that starts after the shutdown would keep the process alive.
    if (this.#isClosed || waitsByDesign(slow)) return;
    this.#cancel ??= this.#clock.every(periodMs, () => this.#endPeriod());
    const id = JSON.stringify([slow.method, slow.caller.identity?.user, slow.caller.address]);
    const known = this.#sources.get(id);
    if (known === undefined && this.#sources.size < sourcesMax) {
      this.#sources.set(id, emptyBacklog());
      this.#log('slow request:', fieldsOf(slow), 1);
      return;
    }
    const backlog = known ?? this.#others;
    backlog.count++;
    if (slow.durationMs > (backlog.slowest?.durationMs ?? 0)) backlog.slowest = fieldsOf(slow);
  }

  /** Logs the requests that have only been counted so far. */
  close(): void {
    this.#isClosed = true;
    this.#endPeriod();
  }

  #endPeriod(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    for (const backlog of this.#sources.values()) this.#logBacklog(backlog, '');
    this.#logBacklog(this.#others, ' of other methods, users or addresses');
    this.#sources.clear();
    this.#others = emptyBacklog();
  }

  #logBacklog({ count, slowest }: Backlog, whose: string): void {
    if (slowest === undefined) return;
    const requests = count === 1 ? 'request' : 'requests';
    this.#log(`${count} more slow ${requests}${whose}; the slowest:`, slowest, count);
  }

  #log(start: string, fields: AuditFields, count: number): void {
    this.#write(`${start}${listed(fields)}`, { ...fields, count });
  }
}

function emptyBacklog(): Backlog {
  return { count: 0, slowest: undefined };
}

/**
 * Watches, long polls, backups and the waits of locks and elections never get here, because they
 * consist of several requests or of none.
 */
function waitsByDesign({ method, request }: SlowRequest): boolean {
  if (method === 'kv.compact') return 'physical' in request && request.physical === true;
  return ['auth.login', 'maintenance.erase', 'maintenance.moveLeader'].includes(method);
}

/** Names each field, so that no value or password can reach the log. */
function fieldsOf(slow: SlowRequest): NonNullable<Backlog['slowest']> {
  const { method, caller, outcome, durationMs } = slow;
  const { address = 'unknown' } = caller;
  return { method, ...keyFieldsOf(slow), ...userFieldsOf(caller), address, outcome, durationMs };
}

/** A transaction is represented by its first range, which costs more than a key, or its first key. */
function keyFieldsOf({ request, decodeRange }: SlowRequest): AuditFields {
  const selectors = selectorsIn(request).toArray();
  const selector = selectors.find(({ key, rangeEnd }) => key === undefined || rangeEnd);
  const chosen = selector ?? selectors[0];
  if (chosen === undefined) return {};
  try {
    // The casts are safe because the API has checked the types of the request's fields.
    const range =
      decodeRange?.(chosen as never) ??
      ({ ...chosen, rangeEnd: chosen.rangeEnd ?? '' } as KeyRange);
    const { key = '', rangeEnd } = rangeFields(range);
    return {
      key: shortened(key),
      ...(rangeEnd !== undefined && { rangeEnd: shortened(rangeEnd) }),
    };
  } catch (error) {
    // The request may have failed for this very reason.
    if (error instanceof RequestError) return {};
    throw error;
  }
}

/** The fields under which either format nests the parts of a transaction. */
const nestingFields = [
  ...['compare', 'compares', 'success', 'failure'],
  ...['request', 'range', 'put', 'deleteRange', 'txn'],
];

function* selectorsIn(part: unknown): Generator<Selector> {
  if (typeof part !== 'object' || part === null) return;
  const { key, rangeEnd, prefix, under }: Selector = part;
  if ((key ?? prefix ?? under) !== undefined) yield { key, rangeEnd, prefix: prefix ?? under };
  else if (Array.isArray(part)) for (const item of part) yield* selectorsIn(item);
  else for (const name of nestingFields) yield* selectorsIn(Reflect.get(part, name));
}
