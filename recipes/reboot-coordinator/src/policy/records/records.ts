/**
 * The records of a fleet, one JSON document per key. All times are milliseconds since 1970 on the members' clock,
 * never on a host's own.
 */
import {
  anyText,
  count,
  type Field,
  flag,
  isObject,
  listOf,
  oneOf,
  optional,
  type Reader,
  type RecordOf,
  reader,
  record,
  text,
  texts,
  time,
  unchecked,
} from './fields.ts';
import type { Labels } from './labels.ts';

/**
 * The states of a host. `idle`: no reboot is requested. A host holds its slot in all states from `granted` to
 * `overdue`, and in `failed` unless the host is known to be back in service.
 */
export const hostStates = [
  'idle',
  'waiting',
  'granted',
  'draining',
  'rebooting',
  'verifying',
  'overdue',
  'failed',
  'done',
] as const;
export type HostState = (typeof hostStates)[number];

export interface RebootRequest extends RecordOf<typeof rebootRequest> {}
const rebootRequest = {
  at: time,
  /**
   * The revision by which the queue is sorted. Default: the revision of the record, which was last written with the
   * request.
   */
  place: optional(count),
  /** The cause, as text: `/run/reboot-required: linux-image-6.1`. */
  reason: anyText,
  /** Set if the reason of a source begins like that of an operator's order. */
  isOfSource: unchecked<boolean>(),
  /** The version that the host will run after the reboot, if known. */
  target: optional(text),
  /** Why the target is not known, although the host should know it. */
  targetFault: optional(text),
  /** The updates that the host installs with the slot, as `name=version`. Its target is known only afterwards. */
  packages: optional(texts),
  /** Whether the host gets a slot only when no other host of its group waits or holds one. */
  isLast: optional(flag),
  /**
   * Whether a client waits for the slot. False for a FleetLock client that has disconnected; the host keeps its place
   * in the queue.
   */
  isAsking: flag,
  /** The earliest time of the next grant. Set when the host returns a slot, so that other hosts go first. */
  notBefore: optional(time),
  /** Why the host returned its last slot. */
  gaveBack: unchecked<string>(),
  /** The {@link Verdict.suspects} of the last attempt. */
  suspects: optional(texts),
};

/** The second decision about a slot, which the coordinator makes after the drain. */
export interface Verdict extends RecordOf<typeof verdict> {}
const verdict = {
  at: time,
  /** Why the host must not reboot; undefined if it may. */
  whyNot: optional(text),
  /** The groups whose hosts all turned red during the drain, and why conditions were not met. The drain may be the cause. */
  suspects: optional(texts),
};

/** A granted slot. Each step of the host names the `id`, so that a delayed step of an earlier grant is refused. */
export interface Grant extends RecordOf<typeof grant> {}
const grant = {
  id: text,
  at: time,
  /** The deadline to begin draining. A slot that is unused at that time is released. */
  startBy: time,
  /** The deadline to begin the reboot: the end of the window. */
  rebootBy: optional(time),
  /** The boot id at the time of the grant. A different one proves that the host has rebooted. */
  bootId: unchecked<string>(),
  version: unchecked<string>(),
  /** Whether the checks were red before the reboot. A failure then says nothing about the update. */
  wasRed: optional(flag),
  /** Whether the agent must wait for a verdict after the drain. Coordinators before 1.1 give none. */
  needsVerdict: optional(flag),
  /** Set by the agent to ask for the verdict. `isRed`: whether the checks of the drained host fail. */
  drained: optional(record({ at: time, isRed: flag })),
  verdict: optional<Verdict>(record(verdict)),
  /** The services that ran before the drain, and must run after the reboot. */
  services: optional(texts),
  /** The packages whose installation has begun with this slot. */
  installed: optional(texts),
  /** Set during that installation. Versions before 1.2 take it for a part of the drain. */
  isInstalling: unchecked<boolean>(),
  /** Set after a kernel has failed its trial, until the host is back in service. The state is `failed` meanwhile. */
  isFallingBack: unchecked<boolean>(),
  /** Set while the drain waits, at most until that time. */
  wait: optional(record({ what: text, until: time })),
};

export interface Failure extends RecordOf<typeof failure> {}
const failure = {
  at: time,
  reason: anyText,
  /** The version that failed. Too many failures block the version. */
  version: optional(text),
};

/** `in-use`: a drained host gets requests. `no-fallback`: the kernel to which a trial would return is missing. */
export type ObstacleCause =
  | 'installing'
  | 'half-installed'
  | 'booting'
  | 'no-balancer'
  | 'in-use'
  | 'no-fallback';

/** `unanswered`: the sources still run. `outdated`: they ask for no reboot, although the host has a newer version installed. */
export type DoubtCause = ObstacleCause | 'unanswered' | 'outdated';
/** Later versions may have further causes. */
const doubtCause = text as Field<DoubtCause>;

const labels: Field<Labels> = (value): value is Labels =>
  isObject(value) && Object.values(value).every(text);

/** A machine whose agent was refused, because it could be a clone of the host. */
export interface RefusedMachine extends RecordOf<typeof refusedMachine> {}
const refusedMachine = {
  /** When the machine was refused first. */
  at: time,
  /** How the machine differs from the host. */
  why: text,
  bootId: text,
  credential: optional(text),
  hardware: optional(text),
  /** Set for a clone, which runs beside the host: its own name, and when its agent last tried to register. */
  clone: optional(record({ name: text, seenAt: time })),
};

/**
 * `hosts/<id>`. A host has one record, whatever its group. Each write compares the revision of the record. Decisions use
 * the decoded form, `RegisteredHost`.
 */
export interface HostRecord extends RecordOf<typeof host> {}
const host = {
  id: text,
  group: text,
  /** A rack or an availability zone. */
  zone: optional(text),
  /** The display name. Default: the id. */
  name: optional(text),
  labels: optional(labels),
  via: oneOf(['agent', 'fleetlock']),
  state: oneOf<HostState>(hostStates),
  /** When the host entered this state. */
  since: time,
  bootId: optional(text),
  version: optional(text),
  /** The running version, and since when the host is green on it. Agents before 1.2 write the time of the boot. */
  running: optional(record({ version: text, since: time })),
  /** A hash of a secret that only this machine has, to detect a cloned machine with the same id. */
  credential: optional(text),
  /** A hash of the hardware's id, which a cloned machine does not share. */
  hardware: optional(text),
  /** The name of the store member that runs on the host. */
  member: optional(text),
  request: optional<RebootRequest>(record(rebootRequest)),
  /** Present exactly while the host holds a slot. */
  grant: optional<Grant>(record(grant)),
  /** For an `overdue` host: the state in which the deadline passed. */
  overdueIn: unchecked<HostState>(),
  /**
   * Set for a host that may still be drained although it has lost its slot, until the agent has undrained it.
   */
  isDrained: optional(flag),
  /** When another machine with this id was refused. Removed when the agent of this host starts, unless a clone lives. */
  refusedAt: optional(time),
  /**
   * The machines that were refused, the newest last, which an operator can confirm. Only valid if the newest was refused at
   * `refusedAt`: agents of 0.1.0 do not write this field.
   */
  refused: optional(listOf<RefusedMachine>(record(refusedMachine))),
  /** For a FleetLock host: when its client last asked for a slot. Missing before 1.2. */
  seenAt: optional(time),
  /** When the agent was stopped for good. The coordinator then removes the host. */
  leftAt: optional(time),
  /** When the coordinator found the agent disconnected, if the group removes such hosts after a time. */
  lostAt: optional(time),
  /** Why the checks are red. A host without a slot then uses up one. */
  unfit: optional(text),
  /** When the checks turned red. Missing for agents before 1.1. */
  unfitSince: optional(time),
  /** The session of the agent in which the checks were green for the soak time. In any other session, the host is down. */
  provenIn: optional(text),
  /**
   * The session in which the host is asked to run its checks once more. To ask, `provenIn` is removed: agents of 1.0 then
   * answer, too.
   */
  askedIn: optional(text),
  /** Why the host is not known to be patched, besides a request. `cause` is missing if a source fails, and before 1.2. */
  unknownNeed: optional(record({ since: time, why: text, cause: optional(doubtCause) })),
  /** When the host was last back in service after a reboot for an update. Missing before 1.2. */
  updatedAt: optional(time),
  /** The packages of the last installation inside a slot that has succeeded, and when the host was back in service. */
  installed: optional(record({ at: time, packages: texts })),
  /**
   * Set during the host's canary time: the update that it tries, the services that must keep
   * running, for how long, and since when its checks fail. Missing before 1.3.
   */
  trying: optional(
    record({
      version: text,
      packages: optional(texts),
      services: optional(texts),
      forMs: time,
      redSince: optional(time),
    }),
  ),
  /** For how long the host was green on the versions of earlier boots, the newest version first. */
  earlier: optional(listOf(record({ version: text, ms: time }))),
  /** The failure of the last reboot. Removed by the next grant. */
  failure: unchecked<Failure>(),
  /** The number of consecutive reboots for the same cause. */
  loop: optional(record({ cause: anyText, boots: count })),
  /** The reboots within a day from `since` that brought no other version, whatever their causes. */
  repeats: optional(record({ since: time, boots: count })),
};
export const readHost: Reader<HostRecord> = reader('record of the host', host);

/** `alive/<id>`, attached to the lease of the agent's session. */
export interface AliveRecord extends RecordOf<typeof alive> {}
const alive = {
  bootId: text,
  /** Identifies one run of the agent. */
  instance: text,
  /** Missing for agents of 0.1.0, whose hosts count as up as soon as they are connected. */
  session: optional(text),
  /** Missing for agents before 1.1, which do not record that their sources fail. */
  tellsFaults: unchecked<boolean>(),
  /** Whether the agent can tell the version after a reboot. Missing for agents before 1.2. */
  knowsTarget: unchecked<boolean>(),
  /** Whether the agent checks anything if its group has no checks. Missing for agents before 1.2. */
  hasChecks: unchecked<boolean>(),
};
export const readAlive: Reader<AliveRecord> = reader('session record of the agent', alive);

/**
 * `pauses/fleet`, `pauses/groups/<name>`, `pauses/hosts/<id>`, `pauses/versions/<version>`, and `now/<id>` for an order to
 * reboot now.
 */
export interface Order extends RecordOf<typeof order> {}
export const order = {
  by: text,
  reason: anyText,
  at: time,
  /** When the coordinator ends the order. Default: it lasts until an operator resumes. */
  until: optional(time),
  /** For an order to reboot now: whether the host may reboot outside of the windows. */
  ignoresWindows: optional(flag),
  /** For an order to reboot now: whether the host was red. It then goes although other hosts are down, too. */
  isForRedHost: optional(flag),
  /** For an order to reboot now: whether all hosts of the group got it. They then keep their usual order. */
  isForGroup: optional(flag),
};
export const readOrder: Reader<Order> = reader('order', order);

/** `failures/<group>/<id>`. Counted by the group's breaker and against the version, until the breaker is reset or a week is over. */
export interface FailureRecord extends RecordOf<typeof failureRecord> {}
const failureRecord = {
  ...failure,
  host: text,
  group: text,
  /** Set for a reboot without a slot after an update. Each crash counts, but the failed reboots of a host count once. */
  isCrash: unchecked<boolean>(),
  /** Set if a kernel has failed its trial. That stops the version at once, but not the group: the host has repaired itself. */
  isFallback: unchecked<boolean>(),
  /** The packages that the host has installed. A stop of the version holds them back. */
  packages: optional(texts),
};
export const readFailure: Reader<FailureRecord> = reader('failure', failureRecord);

/** Why a group or a version is stopped. A stop lasts until a person ends it. `breakers/<group>` is such a record. */
export interface Stop extends RecordOf<typeof stop> {}
const stop = {
  at: time,
  reason: text,
  /** The first failures that have caused the stop. Missing before 1.2. */
  failures: optional(listOf<FailureRecord>(record(failureRecord))),
};
export const readStop: Reader<Stop> = reader('stop', stop);

/**
 * `pauses/versions/<version>`: a pause, a stop, or both. Coordinators before 1.2 know no stop of a version, so a stop is
 * written as a pause without an end.
 */
export interface VersionHold extends RecordOf<typeof versionHold> {}
const versionHold = {
  ...order,
  stop: optional(record({ ...stop, pause: optional<Order>(record(order)) })),
};
export const readVersionHold: Reader<VersionHold> = reader('order', versionHold);

/** `paces/fleet` and `paces/groups/<group>`: the times of the last grant and the last release, for `gapMs`. */
export interface PaceRecord extends RecordOf<typeof pace> {}
const pace = {
  grantedAt: optional(time),
  releasedAt: optional(time),
};
export const readPace: Reader<PaceRecord> = reader('pace', pace);

/** `conditions/fleet` and `conditions/groups/<name>`: exists while a condition is not met. */
export interface UnmetCondition extends RecordOf<typeof unmet> {}
const unmet = {
  /** When the coordinator last checked the conditions. */
  at: time,
  why: text,
};
export const readUnmet: Reader<UnmetCondition> = reader('result of the conditions', unmet);

export const historyKinds = [
  'granted',
  'given back',
  'draining',
  'rebooting',
  'verifying',
  'done',
  'failed',
  'overdue',
  'released',
  'decommissioned',
  'confirmed',
  'paused',
  'resumed',
  'ordered',
  'breaker open',
  'group set',
  'group removed',
  'fleet set',
  'imported',
  'unplanned reboot',
  'id in use twice',
  'unknown group',
  'quarantined',
  'version blocked',
  'stands still',
  'cannot tell',
  'long wait',
  'installing',
] as const;
export type HistoryKind = (typeof historyKinds)[number];

export interface HistoryEntry {
  readonly kind: HistoryKind;
  readonly at: number;
  /** An operator's name, `agent`, `coordinator` or `fleetlock`. */
  readonly by: string;
  readonly host?: string | undefined;
  /** The display name of the host. */
  readonly name?: string | undefined;
  readonly group?: string | undefined;
  readonly grant?: string | undefined;
  readonly version?: string | undefined;
  readonly reason?: string | undefined;
}

/** Returns the reason that a program gave. Records need one. */
export function givenReason(reason: string | undefined): string {
  return reason === undefined || reason === '' ? 'no reason given' : String(reason);
}

/** Returns a version, quoted for a shell. */
export function versionWord(version: string): string {
  return /^[\w.+:~@/=-]+$/.test(version) ? version : `'${version.replaceAll("'", "'\\''")}'`;
}

/** `ann: the sale is on`, or `ann` without a reason. */
export function orderText({ by, reason }: Pick<Order, 'by' | 'reason'>): string {
  return reason === '' ? by : `${by}: ${reason}`;
}
