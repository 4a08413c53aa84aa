/**
 * The public settings tables were released with their help text as literal types, so they keep
 * that text. Nothing in Lockstep prints it.
 */
import { fleetRows as fleet, groupRows as group } from '../policy/records/policy-settings.ts';

export const fleetRows = {
  ...fleet,
  blackouts: {
    ...fleet.blackouts,
    help: 'time in which no reboot may begin, not even in a window',
  },
  breakAfter: {
    ...fleet.breakAfter,
    help: 'number of failed hosts after which a version is blocked',
  },
  gapMs: {
    ...fleet.gapMs,
    help: 'time from a grant or release of a slot to the next grant, in all groups',
  },
  limit: { ...fleet.limit, help: 'how many hosts of the fleet may be down: 5, or 10%' },
  timeZone: { ...fleet.timeZone, help: 'time zone of windows without one: Europe/Berlin' },
  windows: { ...fleet.windows, help: 'time in which reboots may begin' },
  writeOff: { ...fleet.writeOff, help: 'number of lost hosts that do not use a slot' },
  zoneLimit: {
    ...fleet.zoneLimit,
    help: 'how many hosts of each zone (rack or region) may be down',
    remove: 'remove the limit for zones',
  },
} as const;

const { unit: _, ...bootsMax } = group.bootsMax;

export const groupRows = {
  ...group,
  balancers: {
    ...group.balancers,
    help: "URL of HAProxy's statistics page, at which the agents read whether their hosts serve",
    remove: 'read no statistics page',
  },
  blackouts: {
    ...group.blackouts,
    help: 'time in which no reboot may begin, not even in a window',
  },
  bootsMax: {
    ...bootsMax,
    help: 'reboots for the same cause after which a host is quarantined',
    label: 'boots at most',
  },
  breakAfter: {
    ...group.breakAfter,
    help: 'number of failed hosts that stop the group until "resume"; 0 disables this',
  },
  canary: {
    ...group.canary,
    help: 'group that must run a version before the hosts of this group reboot into it',
    remove: 'do not wait for another group',
  },
  canaryForMs: { ...group.canaryForMs, help: 'how long the canary group must run the version' },
  checks: {
    ...group.checks,
    help: 'check that must pass after a reboot',
    remove: 'remove the checks of the group',
    unset: 'none beside those of the agents',
  },
  decommissionAfterMs: {
    ...group.decommissionAfterMs,
    help: 'time after which a disconnected host without a slot is removed',
  },
  gapMs: { ...group.gapMs, help: 'time from a grant or release of a slot to the next grant: 5m' },
  limit: { ...group.limit, help: 'how many hosts may be down at the same time: 2, or 20%' },
  overdueAfterMs: {
    ...group.overdueAfterMs,
    help: 'time after the reboot command at which a host that is not back has failed',
  },
  priority: {
    ...group.priority,
    help: 'groups with a higher priority reboot first if a limit is shared',
  },
  soakMs: { ...group.soakMs, help: 'time for which checks must pass after a reboot' },
  startWithinMs: { ...group.startWithinMs, help: 'time after which an unused slot is released' },
  timeZone: { ...group.timeZone, help: 'time zone of windows without one: Europe/Berlin' },
  tokenSha256: {
    ...group.tokenSha256,
    help: 'file with the token that FleetLock clients must send',
  },
  windows: { ...group.windows, help: 'time in which reboots may begin' },
  writeOff: { ...group.writeOff, help: 'number of lost hosts that do not use a slot' },
} as const;
