import type { Client, LeaseOptions, Session } from '@lockstep/client';
import {
  checkedValues,
  invalid,
  leaseOptionRules,
  type OptionRules,
  optionRule as rule,
  SharedSession,
  warnOnce,
} from '@lockstep/client/internal';

/** A session, or what stands for the one that the locks of a client share. */
export interface SessionSource extends Pick<Session, 'client' | 'remainingMs' | 'current'> {
  /** Whether a wait whose session is lost continues with the next one. A session that the caller has opened ends its waits. */
  readonly outlastsLoss?: boolean | undefined;
  /** The latest result of `current`, if this is no session itself. */
  readonly latest?: Session | undefined;
}

/** The locks of a client with the same values share a lease. A lock that is given a session has its values. */
export interface LockLeaseOptions extends Pick<LeaseOptions, 'releaseOnDeath' | 'keepAlive'> {
  /** After a crash of its holder, the lock is free within this many seconds. Default 10. */
  readonly ttl?: number | undefined;
}

const leaseRules: OptionRules<LockLeaseOptions> = {
  ttl: rule.orText(rule.ttl),
  releaseOnDeath: leaseOptionRules.releaseOnDeath,
  keepAlive: leaseOptionRules.keepAlive,
};

/** Returns the source of the sessions for a lock. @throws InvalidError if the argument is neither a session nor a client. */
export function sessionSource(
  given: SessionSource | Client,
  options: LockLeaseOptions = {},
): SessionSource {
  if (typeof given !== 'object' || given === null) {
    throw invalid('the first argument of a lock must be a Client or a Session');
  }
  const { ttl, releaseOnDeath, keepAlive } = checkedValues('a lock', options, leaseRules);
  // A default shares the lease of a lock that omits the option.
  const lease = {
    ttl,
    releaseOnDeath: releaseOnDeath || undefined,
    keepAlive: keepAlive === 'loop' ? undefined : keepAlive,
  };
  if (!('client' in given)) return SharedSession.of(given, 'locks', lease);
  for (const [name, value] of Object.entries(lease)) {
    if (value === undefined) continue;
    warnOnce(
      `${name} of a lock`,
      `a lock with a session ignores ${name}; pass ${name} to Session.open()`,
    );
  }
  return given;
}
