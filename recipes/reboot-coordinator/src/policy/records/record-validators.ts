/**
 * Validates a fleet's records in their stored spellings. The compiler requires a validator for
 * every field of each record type.
 */

import { isObject } from '@lockstep/client/internal/base';
import { PolicyError } from '../policy-error.ts';
import {
  anyText,
  count,
  duration,
  type Field,
  type FieldsOf,
  flag,
  listOf,
  oneOf,
  openEnum,
  optional,
  type Reader,
  reader,
  record,
  text,
  texts,
  time,
} from './field-validators.ts';
import type { Labels } from './labels.ts';
import type { FoundVersion, PackageAnswer } from './package-questions.ts';
import type { RunRequest } from './record-types.ts';
import {
  type AliveRecord,
  type BlockOrHalt,
  type CanaryPass,
  type DeliveryFailure,
  type Failure,
  type FailureRecord,
  type HistoryEntry,
  type HostRecord,
  hostStates,
  type ManualReboot,
  type OperatorRequest,
  type PaceRecord,
  type PassesRecord,
  type PatchIssueCause,
  type RebootRequest,
  type Recheck,
  type RefusedMachine,
  type SharedBackend,
  type TokenRejection,
  type UnmetCondition,
  type VersionPauseRecord,
} from './record-types.ts';
import {
  hostFromStored,
  manualRebootFromStored,
  type StoredHost,
  type StoredManualReboot,
} from './stored-spellings.ts';

const labels: Field<Labels> = (value): value is Labels =>
  isObject(value) && Object.values(value).every(text);

const sharedBackend: FieldsOf<SharedBackend> = {
  name: text,
  spares: count,
  isUsed: flag,
  isOfBalancers: optional(flag),
};

const failure: FieldsOf<Failure> = {
  at: time,
  reason: anyText,
  isLocal: optional(flag),
  isSuperseded: optional(flag),
  version: optional(text),
};

const runRequest: FieldsOf<RunRequest> = {
  id: text,
  session: text,
  hotfix: optional(openEnum()),
  waitingSince: optional(time),
  deferred: optional((value): value is RebootRequest => record(rebootRequest)(value)),
  failure: optional(record({ ...failure, version: optional(anyText) })),
};

const lastRun: FieldsOf<NonNullable<StoredHost['lastRun']>> = {
  id: text,
  grant: text,
  error: optional(anyText),
  isHealthy: optional(flag),
  exitedAt: optional(time),
  failedAt: optional(time),
  rejectsBefore: optional(time),
};

const rebootRequest: FieldsOf<RebootRequest> = {
  run: optional(record(runRequest)),
  at: time,
  changedAt: optional(time),
  place: optional(count),
  reason: anyText,
  isOfSource: optional(flag),
  target: optional(text),
  targetFault: optional(text),
  packages: optional(texts),
  backends: optional(record({ session: text, at: time, shared: listOf(record(sharedBackend)) })),
  isLast: optional(flag),
  isAsking: flag,
  notBefore: optional(time),
  gaveBack: optional(anyText),
  suspects: optional(texts),
};

const recheck: FieldsOf<Recheck> = {
  at: time,
  whyNot: optional(text),
  suspects: optional(texts),
};

const slot: FieldsOf<NonNullable<StoredHost['grant']>> = {
  id: text,
  at: time,
  startBy: time,
  rebootBy: optional(time),
  bootId: optional(anyText),
  version: optional(anyText),
  wasRed: optional(flag),
  needsVerdict: optional(flag),
  drained: optional(record({ at: time, isRed: flag })),
  verdict: optional(record(recheck)),
  services: optional(texts),
  mounts: optional(texts),
  backends: optional(texts),
  installed: optional(texts),
  isInstalling: optional(flag),
  isRunning: optional(flag),
  isFallingBack: optional(flag),
  wait: optional(record({ what: text, until: time, isRed: optional(flag) })),
};

const refusedMachine: FieldsOf<RefusedMachine> = {
  at: time,
  why: text,
  bootId: text,
  credential: optional(text),
  hardware: optional(text),
  clone: optional(record({ name: text, seenAt: time })),
};

const foundVersion: FieldsOf<FoundVersion> = {
  scheme: openEnum(),
  name: anyText,
  version: anyText,
  isComplete: flag,
  release: optional(anyText),
};

const packageAnswer: FieldsOf<PackageAnswer> = {
  question: text,
  versions: listOf(record(foundVersion)),
  rebootReason: optional(anyText),
  fault: optional(anyText),
};

const host: FieldsOf<StoredHost> = {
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
  running: optional(record({ version: text, since: time, pausedAt: optional(time) })),
  credential: optional(text),
  hardware: optional(text),
  member: optional(text),
  request: optional(record(rebootRequest)),
  grant: optional(record(slot)),
  overdueIn: optional(openEnum()),
  isDrained: optional(flag),
  refusedAt: optional(time),
  refused: optional(listOf(record(refusedMachine))),
  seenAt: optional(time),
  leftAt: optional(time),
  stoppedAt: optional(time),
  lostAt: optional(time),
  unfit: optional(text),
  unfitSince: optional(time),
  unfitCause: optional(openEnum()),
  provenIn: optional(text),
  askedIn: optional(text),
  unknownNeed: optional(
    record({
      since: time,
      why: text,
      cause: optional(openEnum<PatchIssueCause>()),
      skipped: optional(texts),
    }),
  ),
  uninstalled: optional(record({ since: time, packages: texts })),
  refreshedFor: optional(time),
  refreshFault: optional(anyText),
  outranked: optional(texts),
  packageAnswers: optional(listOf(record(packageAnswer))),
  updatedAt: optional(time),
  kernelChangedAt: optional(time),
  installed: optional(record({ at: time, packages: texts })),
  trying: optional(
    record({
      version: text,
      packages: optional(texts),
      isNewKernel: optional(flag),
      forMs: duration,
      redSince: optional(time),
      isSuspect: optional(flag),
      requestedAt: optional(time),
      deadline: optional(
        record({ at: time, pausedAt: optional(time), lastFailure: optional(text) }),
      ),
    }),
  ),
  newKernels: optional(texts),
  kernelInstalledAt: optional(time),
  retesting: optional(record({ since: time, packages: texts })),
  services: optional(texts),
  mounts: optional(texts),
  earlier: optional(listOf(record({ version: text, ms: duration }))),
  failure: optional(record({ ...failure, version: optional(anyText) })),
  lastRun: optional(record(lastRun)),
  loop: optional(record({ cause: anyText, boots: count })),
  repeats: optional(record({ since: time, boots: count })),
};
const readStoredHost: Reader<StoredHost> = reader('host record', host);

/** Parses a host's record. @throws PolicyError if it is invalid or has another host's ID. */
export function readHostOf(id: string, json: string): HostRecord {
  const found = hostFromStored(readStoredHost(json));
  if (found.id === id) return found;
  throw new PolicyError(`the host record has a different ID: ${JSON.stringify(found.id)}`);
}

const alive: FieldsOf<AliveRecord> = {
  bootId: text,
  instance: text,
  session: optional(text),
  knowsTarget: optional(flag),
  hasChecks: optional(flag),
  supervisor: optional(text),
  refusesCommands: optional(flag),
  canRefresh: optional(flag),
  describesPackages: optional(flag),
  knowsNewKernel: optional(flag),
  askedBy: optional(openEnum()),
};
export const readAlive: Reader<AliveRecord> = reader('agent session record', alive);

/** Pauses and reboot requests have the same stored format. */
export const operatorRequest: FieldsOf<StoredManualReboot> = {
  by: text,
  reason: anyText,
  at: time,
  until: optional(time),
  ignoresWindows: optional(flag),
  isForRedHost: optional(flag),
  isForGroup: optional(flag),
};
export const readOperatorRequest: Reader<OperatorRequest> = reader('order', operatorRequest);

export function readManualReboot(json: string): ManualReboot {
  return manualRebootFromStored(readOperatorRequest(json));
}

const failureRecord: FieldsOf<FailureRecord> = {
  ...failure,
  host: text,
  group: text,
  isCrash: optional(flag),
  isFallback: optional(flag),
  isNewKernel: optional(flag),
  packages: optional(texts),
};
export const readFailure: Reader<FailureRecord> = reader('failure', failureRecord);

const blockOrHalt: FieldsOf<BlockOrHalt> = {
  at: time,
  reason: text,
  failures: optional(listOf(record(failureRecord))),
};
export const readBlockOrHalt: Reader<BlockOrHalt> = reader('stop', blockOrHalt);

const versionPause: FieldsOf<VersionPauseRecord> = {
  ...operatorRequest,
  stop: optional(record({ ...blockOrHalt, pause: optional(record(operatorRequest)) })),
};
export const readVersionPause: Reader<VersionPauseRecord> = reader('order', versionPause);

const pass: FieldsOf<CanaryPass> = {
  version: optional(text),
  packages: optional(texts),
  updatedAt: time,
  healthyMs: duration,
};
const passes: FieldsOf<PassesRecord> = { passes: listOf(record(pass)) };
export const readPasses: Reader<PassesRecord> = reader('canary record', passes);

const pace: FieldsOf<PaceRecord> = {
  grantedAt: optional(time),
  releasedAt: optional(time),
};
export const readPace: Reader<PaceRecord> = reader('pace', pace);

const unmet: FieldsOf<UnmetCondition> = {
  at: time,
  why: text,
};
export const readUnmet: Reader<UnmetCondition> = reader('condition result', unmet);

const undelivered: FieldsOf<DeliveryFailure> = {
  to: text,
  from: anyText,
  since: time,
  why: anyText,
  isDropped: flag,
};
export const readUndelivered: Reader<DeliveryFailure> = reader('webhook state', undelivered);

const rejection: FieldsOf<TokenRejection> = { since: time, from: text, groupHasToken: flag };
export const readRejection: Reader<TokenRejection> = reader('FleetLock rejection', rejection);

const entry: FieldsOf<HistoryEntry> = {
  kind: openEnum(),
  at: time,
  by: anyText,
  host: optional(anyText),
  name: optional(anyText),
  group: optional(anyText),
  grant: optional(anyText),
  version: optional(anyText),
  reason: optional(anyText),
  isDown: optional(flag),
};
export const readEntry: Reader<HistoryEntry> = reader('history entry', entry);
