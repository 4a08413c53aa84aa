import { intendedZone, TimeZone } from '@lockstep/client/internal/base';
import { PolicyError } from '../policy-error.ts';

export type { TimeZone, WallTime } from '@lockstep/client/internal/base';

export const minuteMs = 60_000;
export const hourMs = 60 * minuteMs;
export const dayMs = 24 * hourMs;

/** @throws {PolicyError} if the name is not an IANA time zone. */
export function zoneNamed(name: string): TimeZone {
  // Reject offsets such as +02:00, because only some JavaScript engines accept them.
  if (!/^[A-Za-z]/.test(name)) throw invalidZoneError(name);
  try {
    return TimeZone.named(name);
  } catch {
    throw invalidZoneError(name);
  }
}

function invalidZoneError(name: string): PolicyError {
  const remedy = intendedZone(name) ?? 'an IANA name, such as Europe/Berlin or UTC';
  return new PolicyError(`${JSON.stringify(name)} is not a valid time zone; use ${remedy}`);
}
