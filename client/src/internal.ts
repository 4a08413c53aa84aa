/** Internals shared between Lockstep's packages. They may change in any release. */

export * from './base/index.ts';
export { processGlobal } from './base/process-global.ts';
export { type CacheOwner, type StartedCache, startCache } from './cache/cache.ts';
export * from './cache/follow-keys.ts';
export { onAbortWithoutEffect, type WriteCallOptions } from './calls/call.ts';
export type { StoreHistory } from './connection/store-identity.ts';
export { invalid, misuse } from './errors/errors.ts';
export { keyId, toWireBytes, wireSelector } from './kv/key-value.ts';
export { isRecipeRecord, jobOfKey } from './kv/recipe-records.ts';
export { adoptValue } from './kv/unreadable-field.ts';
export {
  checkedCall,
  checkedOptions,
  checkedValues,
  type OptionRule,
  type OptionRules,
  rule as optionRule,
} from './options/option-rules.ts';
export type { WarningCode } from './options/warning-codes.ts';
export { warnWithCause } from './options/warnings.ts';
export * from './recipe-support/client-hooks.ts';
export { type Turn, Turns } from './recipe-support/lock-queue-calls.ts';
export { outageOf } from './recipe-support/outage.ts';
export { readVisibleShape } from './recipe-support/read-shape.ts';
export { readUsage } from './recipe-support/read-usage.ts';
export { clientsOf, readersOf, reportReader } from './recipe-support/reader-calls.ts';
export { limitsOf } from './recipe-support/server-limits.ts';
export * from './session/entry-marks.ts';
export { noEntries } from './session/hold-table.ts';
export type { HoldOptions, LeaseHold } from './session/renewer-controller.ts';
export { leaseOptionRules } from './session/session.ts';
export { SharedSession } from './session/shared-session.ts';
export { simulateThread } from './session/thread-access.ts';
export { mayBeRounded } from './space/exact-numbers.ts';
export * from './space/json-tree.ts';
export * from './space/schema-issues.ts';
export * from './space/standard-schema.ts';
export type { Failures } from './transport/connection-failures.ts';
export { RevisionWaiters } from './watch/revision-waiters.ts';
