/** Checks the records of a fleet. The compiler requires a check for each field of a record's type. */
import {
  anyText,
  count,
  type Field,
  type FieldsOf,
  flag,
  isObject,
  listOf,
  oneOf,
  optional,
  type Reader,
  reader,
  record,
  text,
  texts,
  time,
  unchecked,
} from './fields.ts';
import type { Labels } from './labels.ts';
import {
  type AliveRecord,
  type DoubtCause,
  type Failure,
  type FailureRecord,
  type Grant,
  type HostRecord,
  hostStates,
  type Order,
  type PaceRecord,
  type RebootRequest,
  type RefusedMachine,
  type Stop,
  type UnmetCondition,
  type Verdict,
  type VersionHold,
} from './records.ts';

/** Later versions may have further causes. */
const doubtCause = text as Field<DoubtCause>;

const labels: Field<Labels> = (value): value is Labels =>
  isObject(value) && Object.values(value).every(text);

const rebootRequest: FieldsOf<RebootRequest> = {
  at: time,
  place: optional(count),
  reason: anyText,
  isOfSource: unchecked(),
  target: optional(text),
  targetFault: optional(text),
  packages: optional(texts),
  isLast: optional(flag),
  isAsking: flag,
  notBefore: optional(time),
  gaveBack: unchecked(),
  suspects: optional(texts),
};

const verdict: FieldsOf<Verdict> = {
  at: time,
  whyNot: optional(text),
  suspects: optional(texts),
};

const grant: FieldsOf<Grant> = {
  id: text,
  at: time,
  startBy: time,
  rebootBy: optional(time),
  bootId: unchecked(),
  version: unchecked(),
  wasRed: optional(flag),
  needsVerdict: optional(flag),
  drained: optional(record({ at: time, isRed: flag })),
  verdict: optional(record(verdict)),
  services: optional(texts),
  installed: optional(texts),
  isInstalling: unchecked(),
  isFallingBack: unchecked(),
  wait: optional(record({ what: text, until: time, isRed: unchecked<boolean>() })),
};

const failure: FieldsOf<Failure> = {
  at: time,
  reason: anyText,
  version: optional(text),
};

const refusedMachine: FieldsOf<RefusedMachine> = {
  at: time,
  why: text,
  bootId: text,
  credential: optional(text),
  hardware: optional(text),
  clone: optional(record({ name: text, seenAt: time })),
};

const host: FieldsOf<HostRecord> = {
  id: text,
  group: text,
  zone: optional(text),
  name: optional(text),
  labels: optional(labels),
  via: oneOf(['agent', 'fleetlock']),
  state: oneOf(hostStates),
  since: time,
  bootId: optional(text),
  version: optional(text),
  running: optional(record({ version: text, since: time })),
  credential: optional(text),
  hardware: optional(text),
  member: optional(text),
  request: optional(record(rebootRequest)),
  grant: optional(record(grant)),
  overdueIn: unchecked(),
  isDrained: optional(flag),
  refusedAt: optional(time),
  refused: optional(listOf(record(refusedMachine))),
  seenAt: optional(time),
  leftAt: optional(time),
  lostAt: optional(time),
  unfit: optional(text),
  unfitSince: optional(time),
  unfitCause: unchecked(),
  provenIn: optional(text),
  askedIn: optional(text),
  unknownNeed: optional(record({ since: time, why: text, cause: optional(doubtCause) })),
  updatedAt: optional(time),
  installed: optional(record({ at: time, packages: texts })),
  trying: optional(
    record({
      version: text,
      packages: optional(texts),
      services: optional(texts),
      forMs: time,
      redSince: optional(time),
    }),
  ),
  earlier: optional(listOf(record({ version: text, ms: time }))),
  failure: unchecked(),
  loop: optional(record({ cause: anyText, boots: count })),
  repeats: optional(record({ since: time, boots: count })),
};
export const readHost: Reader<HostRecord> = reader('record of the host', host);

const alive: FieldsOf<AliveRecord> = {
  bootId: text,
  instance: text,
  session: optional(text),
  tellsFaults: unchecked(),
  knowsTarget: unchecked(),
  hasChecks: unchecked(),
  askedBy: unchecked(),
};
export const readAlive: Reader<AliveRecord> = reader('session record of the agent', alive);

export const order: FieldsOf<Order> = {
  by: text,
  reason: anyText,
  at: time,
  until: optional(time),
  ignoresWindows: optional(flag),
  isForRedHost: optional(flag),
  isForGroup: optional(flag),
};
export const readOrder: Reader<Order> = reader('order', order);

const failureRecord: FieldsOf<FailureRecord> = {
  ...failure,
  host: text,
  group: text,
  isCrash: unchecked(),
  isFallback: unchecked(),
  packages: optional(texts),
};
export const readFailure: Reader<FailureRecord> = reader('failure', failureRecord);

const stop: FieldsOf<Stop> = {
  at: time,
  reason: text,
  failures: optional(listOf(record(failureRecord))),
};
export const readStop: Reader<Stop> = reader('stop', stop);

const versionHold: FieldsOf<VersionHold> = {
  ...order,
  stop: optional(record({ ...stop, pause: optional(record(order)) })),
};
export const readVersionHold: Reader<VersionHold> = reader('order', versionHold);

const pace: FieldsOf<PaceRecord> = {
  grantedAt: optional(time),
  releasedAt: optional(time),
};
export const readPace: Reader<PaceRecord> = reader('pace', pace);

const unmet: FieldsOf<UnmetCondition> = {
  at: time,
  why: text,
};
export const readUnmet: Reader<UnmetCondition> = reader('result of the conditions', unmet);
