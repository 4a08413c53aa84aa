import type { Failures } from '@lockstep/client/internal';
import { localClusterHint } from '../host-files/local-cluster-hint.ts';
import { usesDefaultEndpoint } from './default-endpoint.ts';

/** Scripts depend on these codes. `lockstep help exit-codes` documents them. */
export const exitCodes = {
  ok: 0,
  /** Invalid arguments, or refused by the store; nothing was changed. */
  refused: 1,
  /** No member answered in time; nothing was changed. */
  noAnswer: 2,
  /** A write was sent, but its outcome is unknown. */
  unknownOutcome: 3,
  /** `watch --exit-on-error` and `files --once`: the command failed. */
  commandFailed: 4,
  /**
   * `import --check` and `revert --check`: there are differences. `reboot patched`: the fleet is
   * not patched. `jobs --check`: a job needs attention. `import --wait`: a reader rejects the
   * settings or lags.
   */
  different: 5,
  /** `import --wait`: the import succeeded, but not all of its readers could be checked. */
  unconfirmed: 6,
  /**
   * The lock or permit was not acquired within --wait, or immediately with --try; the command was
   * not run.
   */
  notFree: 121,
  /** The lock was lost, and its command was stopped. */
  lockLost: 122,
  /**
   * An error prevented acquiring the lock. Used instead of 1, 2 and 3 when running a command under
   * a lock, so that those codes always come from that command.
   */
  notAcquired: 125,
  /** The same codes as in a shell. */
  notRunnable: 126,
  notFound: 127,
} as const;

/** Invalid arguments that commander does not detect. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

export interface Failure {
  readonly message: string;
  readonly exitCode: number;
}

/** The endpoints and credentials of a failed request. */
export interface RequestOrigin {
  readonly endpoints: readonly string[];
  readonly endpointsFrom?: string | undefined;
  readonly auth?: object | undefined;
  tls?(): { readonly cert?: unknown } | undefined;
}

interface CodedError extends Error {
  readonly code: unknown;
  readonly ambiguous?: unknown;
  readonly compactRevision?: unknown;
  readonly failures?: Failures;
}

/** Returns whether no member has answered a request. */
export function isUnanswered({ code }: { readonly code: unknown }): boolean {
  return code === 'unavailable' || code === 'deadline_exceeded';
}

/**
 * Returns an error's message, with a suggested fix, and its exit code. Errors are classified only
 * by code and class, never by their text.
 */
export function describeFailure(error: unknown, origin: RequestOrigin): Failure {
  if (!(error instanceof Error)) return { message: String(error), exitCode: exitCodes.refused };
  const { code, ambiguous } = error as CodedError;
  const message = error.name === 'WatchCompactedError' ? 'the watch missed events' : error.message;
  if (code === 'unavailable') return describeUnavailable(error as CodedError, origin);
  if (code === 'deadline_exceeded') {
    return {
      message: `${message}\n  run "lockstep status" to check that the cluster has a leader, or increase --timeout`,
      exitCode: exitCodes.noAnswer,
    };
  }
  if (ambiguous === true) {
    return {
      message: `${message}\n  if you were changing data, check it before you retry`,
      exitCode: exitCodes.unknownOutcome,
    };
  }
  const next = [message, remedyFor(error as CodedError), certificateHint(code, origin)];
  return {
    message: next.filter((line) => line !== undefined).join('\n  '),
    exitCode: exitCodes.refused,
  };
}

/**
 * Returns a hint for permission errors: without --user, the username is the client certificate's
 * common name, and that user may not exist.
 */
function certificateHint(code: unknown, { auth, tls }: RequestOrigin): string | undefined {
  if (code !== 'permission_denied' && code !== 'user_not_found') return undefined;
  if (auth !== undefined || tls?.()?.cert === undefined) return undefined;
  return "without --user, the client certificate's common name is used as the username";
}

function describeUnavailable(
  { message, failures = [] }: CodedError,
  { endpoints, endpointsFrom, tls }: RequestOrigin,
): Failure {
  const named = endpointsFrom?.startsWith('--') === false ? ` (from ${endpointsFrom})` : '';
  const why = /\(.*\)$/.exec(message)?.[0];
  const faults = failures.map(([, { fault }]) => fault);
  if (faults.length > 0 && faults.every((fault) => fault === 'untrusted' || fault === 'misnamed')) {
    const message = `cannot verify the certificate of ${endpoints.join(', ')}${named}\n  ${why}`;
    return { message, exitCode: exitCodes.noAnswer };
  }
  const isDefault = usesDefaultEndpoint(endpoints, endpointsFrom);
  const localHint = localClusterHint();
  const isService = endpointsFrom?.startsWith('/') || (!isDefault && localHint !== undefined);
  // With TLS 1.3, a member refuses a certificate by closing the connection.
  const next =
    faults.includes('reset') && tls?.()?.cert !== undefined
      ? 'the member may not trust the client certificate (check its log for "handshake_refused")'
      : isService
        ? 'its host may be rebooting; if not, check lockstep.service on that host'
        : (localHint ?? 'start one with "lockstep serve", or set --endpoints');
  // If the member rejected the connection, show its message, which has the reason and the fix.
  if (why !== undefined && faults.includes('refused')) {
    return { message: why.slice(1, -1), exitCode: exitCodes.noAnswer };
  }
  return {
    message: `no member is responding at ${endpoints.join(', ')}${named}: ${next}${why === undefined ? '' : `\n  ${why}`}`,
    exitCode: exitCodes.noAnswer,
  };
}

function remedyFor({ name, code, compactRevision }: CodedError): string | undefined {
  if (code === 'compacted') {
    const next =
      name === 'WatchCompactedError'
        ? 'run "lockstep get KEY --watch" to print the current values and then follow changes'
        : 'omit --rev or use a newer revision; "lockstep history KEY" shows previous values';
    const kept =
      typeof compactRevision === 'number' && compactRevision > 0
        ? `history up to revision ${compactRevision} has been compacted: `
        : '';
    return `${kept}${next}`;
  }
  return remedies[name] ?? remedies[String(code)];
}

const remedies: Readonly<Record<string, string>> = {
  empty_key:
    "a key must not be empty; to select all keys, add --prefix, as in: lockstep get '' --prefix",
  answer_too_large: 'narrow the range, or page through it with --limit',
  request_too_large: 'use a shorter key, or split the value across several keys',
  key_not_found:
    '--ignore-value and --ignore-lease require an existing key: create it without these flags first',
  too_many_operations: 'split it into smaller transactions',
  duplicate_key: 'a transaction can write each key only once: remove one of the writes',
  schema_violation: 'run "lockstep schema get PREFIX" to see the schema',
  future_revision: 'run "lockstep status" to see the current revision',
  lease_not_found: 'run "lockstep lease list" to see the existing leases',
  lease_exists: 'choose another --id, or omit it to let the cluster assign one',
  lease_ttl_too_large: 'the TTL is in seconds and cannot exceed 9000000000',
  no_space:
    'run "lockstep status --cluster" to see whether a disk or the quota is full and how to fix ' +
    'it. For etcd behind a gateway, delete keys and compact, then run "etcdctl defrag" and ' +
    '"lockstep alarm disarm"',
  corrupt:
    "this member's data is corrupt, so it no longer serves requests: point --endpoints at other members",
  no_leader:
    'a majority of members must be running and connected; check with "lockstep endpoint health"',
  too_many_requests: 'the member has too many requests in flight: retry in a moment',
  cluster_too_old:
    'every member must run a version that supports this request; check with "lockstep endpoint status --cluster"',
  user_name_empty:
    'authentication is enabled: log in with --user NAME (or LOCKSTEP_USER and LOCKSTEP_PASSWORD)',
  auth_failed: 'the username or password is incorrect, or the user has no password',
  invalid_auth_token: 'the auth token has expired: log in again with --user',
  permission_denied: `run "lockstep user get NAME" to see a user's roles, and "lockstep role get ROLE" to see a role's permissions`,
  invalid_auth_management:
    'while authentication is enabled, the root user must exist and have the root role',
  root_user_missing: 'create it with "lockstep user add root"',
  user_not_found: 'run "lockstep user list" to see the existing users',
  role_not_found:
    'run "lockstep role list" to see the existing roles, or "lockstep role add ROLE" to create one',
  permission_not_granted:
    'the keys must exactly match a granted permission; run "lockstep role get ROLE" to see them',
  NoLimitError: 'set a limit with --limit, or with "lockstep semaphore resize NAME LIMIT"',
  LimitMismatchError: 'omit --limit to use the stored limit',
  not_enough_started_members:
    'this change would leave too few running members for a quorum: first start or remove the members that are down',
  unhealthy_cluster:
    'first repair or replace the members that "lockstep endpoint health --cluster" reports as unhealthy',
  peer_address_exists: 'run "lockstep member list" to see the addresses in use',
  member_not_found: 'run "lockstep member list" to see the members',
  not_a_learner: 'run "lockstep member list" to see which members are learners',
  learner_not_ready:
    'start the learner with enough quota and disk space for the data, and wait for it to catch up; check with "lockstep status --cluster"',
  too_many_learners:
    'promote or remove the existing learner first, or wait until it becomes a voter',
  bad_leader_transferee:
    'only a voter can become leader; run "lockstep member list" to see the voters',
};
