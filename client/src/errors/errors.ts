import type { ErrorCode, KeySelector } from '@lockstep/client/protocol';
import { messageOf } from '../base/error-message.ts';
import { isObject } from '../base/is-object.ts';

/** Codes for errors that originate in the client, in addition to the protocol's error codes. */
export type ClientErrorCode =
  /** The request was sent, but its outcome is unknown. */
  | 'ambiguous'
  /** The client, the watch or the session was closed. */
  | 'closed'
  /** Another request changed the key first. */
  | 'conflict'
  /** A timeout expired. The `waitedFor` field tells you what the call was waiting for. */
  | 'deadline_exceeded'
  /** A session's lease has expired, or may have expired. */
  | 'lease_lost'
  /** A key or value was read as a string but is not valid UTF-8. */
  | 'not_text'
  /** A watch with `overflow: 'error'` exceeded its buffer. */
  | 'overflow'
  /** The member sent a message that violates the protocol. */
  | 'protocol_violation'
  /** No member was reachable before the deadline; the request was not sent. */
  | 'unavailable'
  /** A codec failed to decode a stored value or to encode a new one. */
  | 'undecodable'
  /** The member returned an error without a code. */
  | 'unknown';

export interface ErrorDetails {
  readonly retryable?: boolean | undefined;
  readonly ambiguous?: boolean | undefined;
  readonly cause?: unknown;
}

/**
 * Base class for all errors in this package. Aborted calls reject with the signal's abort reason
 * instead. Handle errors by class, `code` or flags rather than by `message`.
 */
export class LockstepError extends Error {
  override readonly name: string = 'LockstepError';
  readonly code: ErrorCode | ClientErrorCode;
  /** True if the same request may succeed later or on another member. */
  readonly retryable: boolean;
  /** True if the request may have taken effect despite the error. */
  readonly ambiguous: boolean;

  constructor(code: ErrorCode | ClientErrorCode, message: string, details: ErrorDetails = {}) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.code = code;
    this.retryable = details.retryable ?? false;
    this.ambiguous = details.ambiguous ?? false;
  }
}

/**
 * The outcome of a write is unknown: the deadline passed without a response, the member reported an
 * unknown outcome, or the connection was lost with `exactlyOnce` disabled. Read the keys before you
 * retry.
 */
export class AmbiguousError extends LockstepError {
  override readonly name = 'AmbiguousError';
  constructor(message: string, cause?: unknown) {
    super('ambiguous', message, { ambiguous: true, cause });
  }
}

/** A timeout expired. Unless {@link waitedFor} is `task`, the call changed nothing. */
export class DeadlineError extends LockstepError {
  override readonly name = 'DeadlineError';
  /**
   * - `store`: the store did not respond.
   * - `lock`: someone else holds the lock or the leadership.
   * - `task`: the task ran longer than `maxMs` and may have done part of its work.
   * - `others`: other processes did not act in time, for example at a barrier.
   */
  readonly waitedFor: 'store' | 'lock' | 'task' | 'others';
  /**
   * After the `timeoutMs` of a lock or a campaign, its `name`. Compare it to tell your own request's
   * timeout from that of a lock which your task requested.
   */
  declare readonly lockName?: string;
  constructor(message: string, cause?: unknown, waitedFor: DeadlineError['waitedFor'] = 'store') {
    const ambiguous = waitedFor === 'task';
    super('deadline_exceeded', message, { retryable: !ambiguous, ambiguous, cause });
    this.waitedFor = waitedFor;
  }
}

/** No member was reachable before the deadline; the request was not sent. */
export class UnavailableError extends LockstepError {
  override readonly name = 'UnavailableError';
  constructor(message: string, cause?: unknown) {
    super('unavailable', message, { retryable: true, cause });
  }
}

/** The client, the watch or the session was closed during a call. */
export class ClosedError extends LockstepError {
  override readonly name = 'ClosedError';
  constructor(message = 'the client is closed') {
    super('closed', message);
  }
}

/**
 * The request is invalid, so retrying will not help. Typical causes are invalid parameters, a
 * duplicate key, or too many operations.
 */
export class InvalidError extends LockstepError {
  override readonly name = 'InvalidError';
}

/** The request or its response exceeds the size limit; the message suggests an alternative. */
export class TooLargeError extends LockstepError {
  override readonly name = 'TooLargeError';
}

/** A put with `ignoreValue` or `ignoreLease` targeted a key that does not exist. */
export class KeyNotFoundError extends LockstepError {
  override readonly name = 'KeyNotFoundError';
}

export class LeaseNotFoundError extends LockstepError {
  override readonly name = 'LeaseNotFoundError';
}

/** The requested lease ID is already in use. */
export class LeaseExistsError extends LockstepError {
  override readonly name = 'LeaseExistsError';
}

/**
 * The store has exceeded its quota. Until space is freed, it accepts only reads, deletes and
 * compactions.
 */
export class NoSpaceError extends LockstepError {
  override readonly name = 'NoSpaceError';
}

/** The member or this client has too many pending requests. */
export class BusyError extends LockstepError {
  override readonly name = 'BusyError';
}

/** The user does not have permission for this request. */
export class DeniedError extends LockstepError {
  override readonly name = 'DeniedError';
  /** What the user would need, such as `the root role`. etcd and 2.0 don't report it. */
  declare readonly missing?: string;
}

/** The cluster requires authentication, and the credentials are missing, invalid or expired. */
export class UnauthenticatedError extends LockstepError {
  override readonly name = 'UnauthenticatedError';
}

/** The key was modified after `ifRevision`, or the key being created already exists. */
export class ConflictError extends LockstepError {
  override readonly name: string = 'ConflictError';
  /** The key's current modRevision, or 0 if it does not exist. */
  readonly modRevision: number;
  constructor(message: string, modRevision: number) {
    super('conflict', message);
    this.modRevision = modRevision;
  }
}

export class KeyExistsError extends ConflictError {
  override readonly name = 'KeyExistsError';
}

/**
 * A session's lease has expired, or may have expired: another client may already hold the session's
 * locks.
 */
export class LeaseLostError extends LockstepError {
  override readonly name = 'LeaseLostError';
  constructor(message: string, cause?: unknown) {
    super('lease_lost', message, { cause });
  }
}

/**
 * A codec or schema rejected a value. Stored values may be secrets, so printing this error shows
 * only the key. Read `issues`, `bytes` or `cause` for the details.
 */
export class DecodeError extends LockstepError {
  override readonly name = 'DecodeError';
  readonly key: string;
  /** The value that could not be decoded. */
  declare readonly bytes: Uint8Array | undefined;
  constructor(
    message: string,
    { key, bytes, cause }: { key: string; bytes?: Uint8Array | undefined; cause: unknown },
  ) {
    super('undecodable', message);
    this.key = key;
    // Node prints a cause even if it is not enumerable, but doesn't call its getter.
    Object.defineProperties(this, { bytes: { value: bytes }, cause: { get: () => cause } });
  }

  /** What the schema or codec reported. The issues may quote the value. */
  get issues(): readonly {
    readonly message: string;
    readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
  }[] {
    const issues = Array.isArray(this.cause) ? this.cause : Object(this.cause).issues;
    return Array.isArray(issues) ? issues : [{ message: messageOf(this.cause) }];
  }
}

/** The requested revision has been compacted. */
export class CompactedError extends LockstepError {
  override readonly name: string = 'CompactedError';
  /** Earlier revisions have been discarded; 0 if the member did not report the revision. */
  readonly compactRevision: number;
  constructor(message: string, compactRevision: number) {
    super('compacted', message);
    this.compactRevision = compactRevision;
  }
}

/**
 * The watch missed events because they were compacted. Read the keys again, then start a new watch.
 */
export class WatchCompactedError extends CompactedError {
  override readonly name = 'WatchCompactedError';
  /** The oldest revision at which a new watch can start. */
  readonly resumeRevision: number;
  constructor(
    compactRevision: number,
    resumeRevision: number,
    why = `history up to revision ${compactRevision} has been compacted`,
  ) {
    super(
      `the watch missed events: ${why}; ` +
        "read the keys again and start a new watch, or set onCompaction: 'relist'",
      compactRevision,
    );
    this.resumeRevision = resumeRevision;
  }
}

/**
 * The write was applied once, but its response is no longer stored or was too large to store. Do
 * not retry; read the keys to see the result.
 */
export class EvictedReplyError extends LockstepError {
  override readonly name = 'EvictedReplyError';
  /** The store's revision after the write, if known. */
  readonly revision: number | undefined;
  constructor(message: string, revision: number | undefined) {
    super('reply_evicted', message);
    this.revision = revision;
  }
}

type ErrorClass = new (code: ErrorCode, message: string, details: ErrorDetails) => LockstepError;

/** The error class for each code. Unlisted codes use {@link LockstepError}. */
const classes: { readonly [Code in ErrorCode]?: ErrorClass } = {
  invalid_params: InvalidError,
  unknown_method: InvalidError,
  empty_key: InvalidError,
  value_provided: InvalidError,
  lease_provided: InvalidError,
  too_many_operations: InvalidError,
  duplicate_key: InvalidError,
  invalid_sort_option: InvalidError,
  future_revision: InvalidError,
  lease_ttl_too_large: InvalidError,
  invalid_peer_address: InvalidError,
  schema_violation: InvalidError,
  document_conflict: InvalidError,
  request_too_large: TooLargeError,
  answer_too_large: TooLargeError,
  key_not_found: KeyNotFoundError,
  lease_not_found: LeaseNotFoundError,
  lease_exists: LeaseExistsError,
  no_space: NoSpaceError,
  too_many_requests: BusyError,
  permission_denied: DeniedError,
  forbidden_origin: DeniedError,
  user_name_empty: UnauthenticatedError,
  auth_failed: UnauthenticatedError,
  invalid_auth_token: UnauthenticatedError,
  role_name_empty: InvalidError,
  permission_not_given: InvalidError,
  invalid_auth_management: InvalidError,
};

export function errorFromCode(
  code: ErrorCode,
  message: string,
  details: ErrorDetails = {},
): LockstepError {
  return new (classes[code] ?? LockstepError)(code, message, details);
}

export function invalid(message: string): InvalidError {
  return new InvalidError('invalid_params', message);
}

/**
 * Converts a member's error response to an error. `retryable` and `ambiguous` come from the member,
 * so codes added in newer versions are handled correctly.
 */
export function errorFromWire(wire: unknown): LockstepError {
  const error = isObject(wire) ? wire : {};
  const data = isObject(error.data) ? error.data : {};
  const message = typeof error.message === 'string' ? error.message : 'the member sent an error';
  const details = { retryable: data.retryable === true, ambiguous: data.ambiguous !== false };
  if (typeof data.code !== 'string') return new LockstepError('unknown', message, details);
  // Don't validate the code, because a newer member may send one that this client doesn't know.
  const code = data.code as ErrorCode;
  if (code === 'compacted') {
    const revision = typeof data.compactRevision === 'number' ? data.compactRevision : 0;
    return new CompactedError(message, revision);
  }
  if (code === 'reply_evicted') {
    const revision = typeof data.revision === 'number' ? data.revision : undefined;
    return new EvictedReplyError(message, revision);
  }
  const { missing } = data;
  return Object.assign(errorFromCode(code, message, details), missing ? { missing } : {});
}

/** Quotes and shortens a key for use in a message. */
export function quoteKey(key: KeySelector['key']): string {
  const text = JSON.stringify(key ?? '');
  return text.length <= 80 ? text : `${text.slice(0, 76)}..."`;
}

/** For arguments that the types rule out, but that JavaScript callers may pass. */
export function misuse(example: string): InvalidError {
  return invalid(`invalid arguments; use ${example}`);
}

export function nullOptions(what: string): InvalidError {
  return invalid(`${what}: the options are null; omit them, or pass an object`);
}
