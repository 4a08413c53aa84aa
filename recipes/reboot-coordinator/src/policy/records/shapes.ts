import { PolicyError } from '../fault.ts';
import { parseLimit } from './limit.ts';
import {
  type AliveRecord,
  type FailureRecord,
  type HostRecord,
  hostStates,
  type Order,
  type PaceRecord,
  type Stop,
  type UnmetCondition,
  type VersionHold,
} from './records.ts';
import {
  type FleetPolicy,
  fleetRows,
  type GroupPolicy,
  groupRows,
  type Limit,
  type PastLimits,
  type Rows,
  type SettingKind,
} from './settings.ts';

type Shape = Readonly<Record<string, (value: unknown) => boolean>>;

const isText = (value: unknown): value is string => typeof value === 'string' && value !== '';
const isTime = (value: unknown): value is number => Number.isFinite(value) && Number(value) >= 0;
const isCount = (value: unknown): value is number =>
  Number.isSafeInteger(value) && Number(value) >= 0;
const isTrue = (value: unknown): value is boolean => typeof value === 'boolean';
const isTexts = (value: unknown): boolean => Array.isArray(value) && value.every(isText);
const maybe =
  (is: (value: unknown) => boolean) =>
  (value: unknown): boolean =>
    value === undefined || is(value);
const isLike =
  (shape: Shape) =>
  (value: unknown): boolean =>
    isObject(value) && Object.keys(shape).every((name) => shape[name]?.(value[name]));

/** Uses `parseLimit` for its error messages. */
function isLimit(value: unknown): value is Limit {
  if (!isObject(value)) return false;
  if ('percent' in value) parseLimit(`${value.percent}%`);
  else parseLimit(Number(value.count));
  return true;
}

const isStored: Readonly<Record<SettingKind, (value: unknown) => boolean>> = {
  limit: isLimit,
  duration: isTime,
  count: isCount,
  integer: Number.isSafeInteger,
  windows: isTexts,
  checks: isTexts,
  conditions: isTexts,
  zone: isText,
  group: isText,
  token: isText,
};

const order: Shape = {
  by: isText,
  reason: (value) => typeof value === 'string',
  at: isTime,
  until: maybe(isTime),
  ignoresWindows: maybe(isTrue),
  isForRedHost: maybe(isTrue),
  isForGroup: maybe(isTrue),
};

const pastLimits: Shape = {
  by: isText,
  grants: isCount,
  until: isTime,
  limit: maybe(isLimit),
  zoneLimit: maybe(isLimit),
  writeOff: maybe(isCount),
};

/** Returns the shape of a policy. All settings are optional, except for the limit of a group. */
function policyShape(rows: Rows): Shape {
  const fields = Object.entries(rows).map(([name, { kind }]) => [name, maybe(isStored[kind])]);
  return { ...Object.fromEntries(fields), past: maybe(isLike(pastLimits)) };
}

const refusedMachine: Shape = {
  at: isTime,
  why: isText,
  bootId: isText,
  credential: maybe(isText),
  hardware: maybe(isText),
  clone: maybe(isLike({ name: isText, seenAt: isTime })),
};

const grant: Shape = {
  id: isText,
  at: isTime,
  startBy: isTime,
  rebootBy: maybe(isTime),
  wasRed: maybe(isTrue),
  needsVerdict: maybe(isTrue),
  drained: maybe(isLike({ at: isTime, isRed: isTrue })),
  verdict: maybe(isLike({ at: isTime, whyNot: maybe(isText), suspects: maybe(isTexts) })),
  services: maybe(isTexts),
  installed: maybe(isTexts),
  wait: maybe(isLike({ what: isText, until: isTime })),
};

const host: Shape = {
  id: isText,
  group: isText,
  zone: maybe(isText),
  name: maybe(isText),
  labels: maybe((value) => isObject(value) && Object.values(value).every(isText)),
  via: (value) => value === 'agent' || value === 'fleetlock',
  state: (value) => hostStates.some((state) => state === value),
  since: isTime,
  bootId: maybe(isText),
  version: maybe(isText),
  running: maybe(isLike({ version: isText, since: isTime })),
  credential: maybe(isText),
  hardware: maybe(isText),
  isDrained: maybe(isTrue),
  unfit: maybe(isText),
  unfitSince: maybe(isTime),
  provenIn: maybe(isText),
  askedIn: maybe(isText),
  unknownNeed: maybe(isLike({ since: isTime, why: isText, cause: maybe(isText) })),
  earlier: maybe(
    (value) => Array.isArray(value) && value.every(isLike({ version: isText, ms: isTime })),
  ),
  refusedAt: maybe(isTime),
  refused: maybe((value) => Array.isArray(value) && value.every(isLike(refusedMachine))),
  updatedAt: maybe(isTime),
  installed: maybe(isLike({ at: isTime, packages: isTexts })),
  seenAt: maybe(isTime),
  leftAt: maybe(isTime),
  lostAt: maybe(isTime),
  member: maybe(isText),
  request: maybe(
    isLike({
      at: isTime,
      place: maybe(isCount),
      reason: (value) => typeof value === 'string',
      target: maybe(isText),
      targetFault: maybe(isText),
      packages: maybe(isTexts),
      isLast: maybe(isTrue),
      isAsking: isTrue,
      notBefore: maybe(isTime),
      suspects: maybe(isTexts),
    }),
  ),
  grant: maybe(isLike(grant)),
  repeats: maybe(isLike({ since: isTime, boots: isCount })),
  loop: maybe(isLike({ cause: (value) => typeof value === 'string', boots: isCount })),
};

/**
 * Returns a parser that validates a record. The parser throws a PolicyError for an invalid record: ignoring the record
 * could permit a reboot.
 */
function reader<Of>(what: string, shape: Shape): (text: string) => Of {
  return (text) => {
    let value: unknown;
    try {
      value = JSON.parse(text);
    } catch {
      throw new PolicyError(`the ${what} is not JSON`);
    }
    if (!isObject(value)) throw new PolicyError(`the ${what} is not a JSON object`);
    for (const name of Object.keys(shape)) {
      if (shape[name]?.(value[name]) === true) continue;
      throw new PolicyError(`the ${what} has an invalid ${name}: ${JSON.stringify(value[name])}`);
    }
    // All fields of the shape were checked above.
    return value as Of;
  };
}

export const readHost = reader<HostRecord>('record of the host', host);
const readStoredGroup = reader<GroupPolicy>('policy of the group', {
  ...policyShape(groupRows),
  limit: isLimit,
  opened: maybe(isLike(order)),
  unconfirmedCount: maybe(isCount),
  keepsOneUp: maybe(isTrue),
});

/** These past limits hold a group with an unconfirmed count back for versions before 1.2. Version 1.1 writes them for 1.0, with the year 9999. */
export const heldBackForOld: PastLimits = {
  by: 'a limit that nobody has confirmed',
  until: Date.UTC(9998, 0),
  grants: 0,
  limit: { count: 1 },
};

export function readGroup(text: string): GroupPolicy {
  const policy = readStoredGroup(text);
  const { past, ...others } = policy;
  return past !== undefined && past.until >= heldBackForOld.until ? others : policy;
}

export const readFleet = reader<FleetPolicy>('policy of the fleet', policyShape(fleetRows));
export const readAlive = reader<AliveRecord>('session record of the agent', {
  bootId: isText,
  instance: isText,
  session: maybe(isText),
});
export const readOrder = reader<Order>('order', order);
const failure: Shape = {
  host: isText,
  group: isText,
  at: isTime,
  reason: (value) => typeof value === 'string',
  version: maybe(isText),
  packages: maybe(isTexts),
};
export const readFailure = reader<FailureRecord>('failure', failure);

const stop: Shape = {
  at: isTime,
  reason: isText,
  failures: maybe((value) => Array.isArray(value) && value.every(isLike(failure))),
};
export const readStop = reader<Stop>('stop', stop);
export const readVersionHold = reader<VersionHold>('order', {
  ...order,
  stop: maybe(isLike({ ...stop, pause: maybe(isLike(order)) })),
});
export const readUnmet = reader<UnmetCondition>('result of the conditions', {
  at: isTime,
  why: isText,
});
export const readPace = reader<PaceRecord>('pace', {
  grantedAt: maybe(isTime),
  releasedAt: maybe(isTime),
});

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
