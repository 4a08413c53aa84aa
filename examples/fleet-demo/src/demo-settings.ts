import type { FleetPolicy, GroupPolicy } from '@lockstep/reboot-coordinator';

export interface Pace {
  /** The time that a machine is off during a reboot. */
  readonly offMs: number;
  /** How long the checks must pass before the slot is released. */
  readonly soakMs: number;
  /** The time after a boot within which the checks must pass. */
  readonly verifyWithinMs: number;
  /** How long the first host tests an update before the others follow. */
  readonly canaryForMs: number;
}

export const usualPace: Pace = {
  offMs: 3_000,
  soakMs: 1_500,
  verifyWithinMs: 6_000,
  canaryForMs: 5_000,
};
/** Shorter waits, for tests. */
export const quickPace: Pace = {
  offMs: 700,
  soakMs: 500,
  verifyWithinMs: 4_000,
  canaryForMs: 2_000,
};

export interface DemoGroup {
  readonly name: string;
  readonly hosts: readonly string[];
  /** The number of hosts that may be down at the same time. */
  readonly limit: number;
}

/**
 * The demo's groups. It configures their limits, and verifies at the end that they were respected.
 */
export const groups: readonly DemoGroup[] = [
  { name: 'web', hosts: ['web-1', 'web-2', 'web-3'], limit: 1 },
  { name: 'api', hosts: ['api-1', 'api-2', 'api-3'], limit: 1 },
  { name: 'db', hosts: ['db-1', 'db-2', 'db-3'], limit: 2 },
];

export const fleetLimit = 2;

/** As after `lockstep reboot init`, each group is its own canary, but for seconds, not an hour. */
export function groupPolicy(
  { name, limit, hosts }: DemoGroup,
  { soakMs, canaryForMs }: Pace,
  limited: boolean,
): GroupPolicy {
  return limited
    ? { limit: { count: limit }, soakMs, canary: name, canaryForMs }
    : { limit: { count: hosts.length }, soakMs };
}

export function fleetPolicy(limited: boolean): FleetPolicy {
  return limited ? { limit: { count: fleetLimit } } : {};
}

/** Returns the Debian kernel that the hosts run after this many updates. */
export function kernelAfter(updates: number): string {
  return `6.1.0-${31 + updates}`;
}

/** The key with the OS version that all hosts must run. Changing the value publishes an update. */
export const updateKey = 'demo/os-version';

/** The interval between requests to each group. */
export const requestEveryMs = 40;
export const healthEveryMs = 200;
/** The timeout of a health check. */
export const healthMsMax = 3_000;
/** The number of consecutive successful health checks after which a host is in rotation again. */
export const passedChecksMin = 2;
