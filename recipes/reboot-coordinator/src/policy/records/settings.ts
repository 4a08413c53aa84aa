/** The policies of groups and of the fleet: one table of settings each, from which options, checks and texts follow. */

import type { Order } from './records.ts';

/** A number of hosts, or a percentage of the registered hosts, rounded down but at least one. */
export type Limit = { readonly count: number } | { readonly percent: number };

/** When reboots may begin. `parseWindow` describes the format of the entries. */
export interface Calendar {
  /** Default: always. */
  readonly windows?: readonly string[] | undefined;
  /** Times at which no reboot may begin; they override the windows. */
  readonly blackouts?: readonly string[] | undefined;
  /** The IANA time zone of entries without a time zone. Default UTC. */
  readonly timeZone?: string | undefined;
}

/** `groups/<name>`. Times are in milliseconds. The table {@link groupRows} has the defaults. */
export interface GroupPolicy extends Calendar {
  readonly limit: Limit;
  /** The minimum time between a grant or release and the next grant. */
  readonly gapMs?: number | undefined;
  /** How long all checks of a host must be green before its slot is released. */
  readonly soakMs?: number | undefined;
  /** The time after the grant within which the host must begin to drain. */
  readonly startWithinMs?: number | undefined;
  /**
   * The time after which a host becomes overdue that does not come back from its reboot, does not pass its checks, or is
   * disconnected while it drains.
   */
  readonly overdueAfterMs?: number | undefined;
  /** The number of failed hosts that opens the breaker, which stops the group until an operator resumes it. */
  readonly breakAfter?: number | undefined;
  /** The number of failed, overdue or disconnected hosts that do not use up a slot. */
  readonly writeOff?: number | undefined;
  /** The time after which a host without a slot is removed whose agent is disconnected. */
  readonly decommissionAfterMs?: number | undefined;
  /** The number of reboots in vain, for the same cause or within a day, after which the host is quarantined. */
  readonly bootsMax?: number | undefined;
  /** A group that must try an update before the hosts of this group get it. In the group itself, the first host tries it. */
  readonly canary?: string | undefined;
  /** How long the canary group must run the version. */
  readonly canaryForMs?: number | undefined;
  /** Groups with a higher priority get slots first when the fleet's limits allow only some. */
  readonly priority?: number | undefined;
  /** Checks that each host must pass after its reboot, in addition to the checks of its agent. */
  readonly checks?: readonly string[] | undefined;
  /** Checks that must pass before each grant and after each drain, run by the coordinator. */
  readonly conditions?: readonly string[] | undefined;
  /** The URLs of HAProxy's statistics pages. A host is up only while each page shows that it serves. */
  readonly balancers?: readonly string[] | undefined;
  /** The SHA-256, in hexadecimal, of the token that FleetLock clients of this group must send. */
  readonly tokenSha256?: string | undefined;
  /** Until the end of this order, hosts may reboot outside of the windows, too. */
  readonly opened?: Order | undefined;
  /** The count of a limit that no person has confirmed. It counts as 1 while the group has fewer agents. */
  readonly unconfirmedCount?: number | undefined;
  /** Whether `unconfirmedCount` also counts as 1 if the group has just as many agents. Missing before 1.2. */
  readonly keepsOneUp?: boolean | undefined;
  readonly past?: PastLimits | undefined;
}

/** `fleet`: limits and windows that apply in addition to those of the groups. */
export interface FleetPolicy extends Calendar {
  readonly limit?: Limit | undefined;
  /** The limit of each zone. */
  readonly zoneLimit?: Limit | undefined;
  readonly gapMs?: number | undefined;
  /** The number of hosts that failed with one version, across all groups, that blocks the version. */
  readonly breakAfter?: number | undefined;
  readonly writeOff?: number | undefined;
  /** Checks that must pass before each grant and after each drain, run by the coordinator. */
  readonly conditions?: readonly string[] | undefined;
  readonly past?: PastLimits | undefined;
}

/**
 * The limits before an order raised them. Until `until`, only one host more than these permit goes down, so that the
 * order can be taken back. Without `limit`, the group was not declared, or the fleet had no limit.
 */
export interface PastLimits {
  readonly by: string;
  /** How many slots the fleet had granted before the order. */
  readonly grants: number;
  readonly until: number;
  readonly limit?: Limit | undefined;
  readonly zoneLimit?: Limit | undefined;
  readonly writeOff?: number | undefined;
}

export const policyDefaults = {
  gapMs: 0,
  soakMs: 30_000,
  startWithinMs: 5 * 60_000,
  overdueAfterMs: 30 * 60_000,
  breakAfter: 2,
  versionBreakAfter: 3,
  writeOff: 0,
  bootsMax: 3,
  canaryForMs: 24 * 3_600_000,
  /** How long a host waits at most for its canary group to get an update without a version. apt's timers run daily. */
  headStartMsMax: 24 * 3_600_000,
  /** The time after which an order to reboot outside of the windows ends. */
  ignoresWindowsForMs: 3_600_000,
  retryAfterMs: 5 * 60_000,
  /** A decision that is older permits no reboot command. */
  decisionAgeMs: 15_000,
  /** The time within which reboots without a new version are counted. */
  repeatsWithinMs: 24 * 3_600_000,
  /** A host that must go last gets no slot earlier after its request. */
  lastAfterMs: 2 * 60_000,
  /** While hosts wait, the coordinator checks unmet conditions again after this time. */
  conditionRetryMs: 60_000,
  /** An older result is ignored: no host has waited for the conditions since. */
  conditionAgeMs: 5 * 60_000,
  /** A FleetLock host that has not asked for a slot for this time does not count for a percentage. */
  seenWithinMs: 15 * 60_000,
  /** A host that has waited for a reboot for this time is reported, whatever the reason. */
  longWaitMs: 7 * 24 * 3_600_000,
  /** Later, a failure no longer counts. A stop that it has caused stays. */
  failureAgeMs: 7 * 24 * 3_600_000,
} as const;

/** In a group that is its own canary, one failure also stops an update that has no version. */
export function breakAfterOf(group: string, policy: GroupPolicy | undefined): number {
  return policy?.breakAfter ?? (policy?.canary === group ? 1 : policyDefaults.breakAfter);
}

/** The kinds of settings, with the types of their stored values. */
interface SettingValues {
  readonly limit: Limit;
  /** In milliseconds; the name of the setting ends with `Ms`. */
  readonly duration: number;
  readonly count: number;
  readonly integer: number;
  readonly windows: readonly string[];
  /** Checks that the agents run. */
  readonly checks: readonly string[];
  /** Checks that the coordinator runs. */
  readonly conditions: readonly string[];
  /** URLs, which may have a password. */
  readonly pages: readonly string[];
  readonly zone: string;
  readonly group: string;
  /** The SHA-256 of a token, in hexadecimal. */
  readonly token: string;
}
export type SettingKind = keyof SettingValues;

export interface SettingRow {
  readonly kind: SettingKind;
  /** Describes the setting in the help of its option. */
  readonly help: string;
  /** The value of a setting that is not set, or its description. */
  readonly default?: number | string | undefined;
  /** Describes a setting without a default that is not set. Default: `none`. */
  readonly unset?: string | undefined;
  /** The name in `lockstep reboot groups get`, if it is not that of the option. */
  readonly label?: string | undefined;
  /** Follows the value in `lockstep reboot groups get`. */
  readonly unit?: string | undefined;
  /** Describes the value 0, if it has a special meaning. */
  readonly zero?: string | undefined;
  /** Describes the option that removes the value. Without it, there is no such option. */
  readonly remove?: string | undefined;
  /** The lowest value of the option. Default 0. */
  readonly least?: number | undefined;
}

export type Rows = Readonly<Record<string, SettingRow>>;

type KindOf<Value> = {
  readonly [Kind in SettingKind]: SettingValues[Kind] extends Value ? Kind : never;
}[SettingKind];

/** A row for each setting of a policy. */
type RowsOf<Policy> = {
  readonly [Name in Exclude<
    keyof Policy,
    'opened' | 'past' | 'unconfirmedCount' | 'keepsOneUp'
  >]-?: SettingRow & {
    readonly kind: KindOf<NonNullable<Policy[Name]>>;
  };
};

const calendarRows = {
  windows: {
    kind: 'windows',
    help: 'time in which reboots may begin',
    unset: 'always',
    remove: 'allow reboots at any time',
  },
  blackouts: {
    kind: 'windows',
    help: 'time in which no reboot may begin, not even in a window',
    unset: 'never',
    remove: 'remove the blackouts',
  },
  timeZone: {
    kind: 'zone',
    help: 'time zone of windows without one: Europe/Berlin',
    default: 'UTC',
  },
} as const satisfies RowsOf<Calendar>;

const conditionsRow = {
  kind: 'conditions',
  help: 'check that must pass before a host reboots',
  remove: 'remove the conditions',
} as const satisfies SettingRow;

const writeOffRow = {
  kind: 'count',
  help: 'number of lost hosts that do not use a slot',
  default: policyDefaults.writeOff,
} as const satisfies SettingRow;

export const groupRows = {
  limit: { kind: 'limit', help: 'how many hosts may be down at the same time: 2, or 20%' },
  ...calendarRows,
  gapMs: {
    kind: 'duration',
    help: 'time from a grant or release of a slot to the next grant: 5m',
    default: policyDefaults.gapMs,
  },
  soakMs: {
    kind: 'duration',
    help: 'time for which checks must pass after a reboot',
    default: policyDefaults.soakMs,
  },
  startWithinMs: {
    kind: 'duration',
    help: 'time after which an unused slot is released',
    default: policyDefaults.startWithinMs,
  },
  overdueAfterMs: {
    kind: 'duration',
    help: 'time after the reboot command at which a host that is not back has failed',
    default: policyDefaults.overdueAfterMs,
  },
  breakAfter: {
    kind: 'count',
    help: 'number of failed hosts that stop the group until "resume"; 0 disables this',
    default: policyDefaults.breakAfter,
    zero: 'never',
    unit: 'failures',
  },
  writeOff: writeOffRow,
  decommissionAfterMs: {
    kind: 'duration',
    help: 'time after which a disconnected host without a slot is removed',
    default: 'never',
    remove: 'do not remove disconnected hosts',
    least: 1,
  },
  bootsMax: {
    kind: 'count',
    help: 'reboots for the same cause after which a host is quarantined',
    label: 'boots at most',
    default: policyDefaults.bootsMax,
    least: 1,
  },
  canary: {
    kind: 'group',
    help: 'group that must run a version before the hosts of this group reboot into it',
    remove: 'do not wait for another group',
  },
  canaryForMs: {
    kind: 'duration',
    help: 'how long the canary group must run the version',
    default: policyDefaults.canaryForMs,
  },
  priority: {
    kind: 'integer',
    help: 'groups with a higher priority reboot first if a limit is shared',
    default: 0,
  },
  checks: {
    kind: 'checks',
    help: 'check that must pass after a reboot',
    unset: 'none beside those of the agents',
    remove: 'remove the checks of the group',
  },
  conditions: conditionsRow,
  balancers: {
    kind: 'pages',
    help: "URL of HAProxy's statistics page, at which the agents read whether their hosts serve",
    remove: 'read no statistics page',
  },
  tokenSha256: {
    kind: 'token',
    help: 'file with the token that FleetLock clients must send',
    remove: 'remove the token',
  },
} as const satisfies RowsOf<GroupPolicy>;

/** Limits and windows that apply in addition to those of the groups. */
export const fleetRows = {
  limit: {
    kind: 'limit',
    help: 'how many hosts of the fleet may be down: 5, or 10%',
    remove: 'remove the limit',
  },
  zoneLimit: {
    kind: 'limit',
    help: 'how many hosts of each zone (rack or region) may be down',
    remove: 'remove the limit for zones',
  },
  ...calendarRows,
  gapMs: {
    kind: 'duration',
    help: 'time from a grant or release of a slot to the next grant, in all groups',
    default: policyDefaults.gapMs,
  },
  breakAfter: {
    kind: 'count',
    help: 'number of failed hosts after which a version is blocked',
    default: policyDefaults.versionBreakAfter,
    zero: 'never',
    unit: 'failures',
  },
  writeOff: writeOffRow,
  conditions: conditionsRow,
} as const satisfies RowsOf<FleetPolicy>;

/** Returns the words of a setting's name: `gap`, `start within`, `windows`. */
export function settingWords(name: string): string {
  const words = name.replace(/(Ms|Sha256)$/, '');
  return words.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
}

/** Returns whether the setting has several values, each given by an option of its own. */
export function isList({ kind }: SettingRow): boolean {
  return kind === 'windows' || kind === 'checks' || kind === 'conditions' || kind === 'pages';
}

/** Hides the password of a URL. */
export function shownPage(url: string): string {
  return url.replace(/^(\w+:\/\/[^:/]*):[^/]*@/, '$1:***@');
}

/** Returns the policy as it may be printed. */
export function shownPolicy<Policy extends object>(
  policy: Policy & Pick<GroupPolicy, 'balancers'>,
): Policy {
  const { balancers } = policy;
  return balancers === undefined ? policy : { ...policy, balancers: balancers.map(shownPage) };
}
