/** Internals shared between Lockstep's packages. They may change in any release. */

export * from './base/index.ts';
export { processGlobal } from './base/process-global.ts';
export * from './base/time-zones.ts';
export * from './cache/follow-keys.ts';
export { onAbortWithoutEffect, type WriteCallOptions } from './calls/call.ts';
export * from './documents/assemble-document.ts';
export * from './documents/document.ts';
export * from './documents/layered-defaults.ts';
export * from './documents/program-state-keys.ts';
export * from './documents/read-shape.ts';
export * from './documents/type-metadata.ts';
export { TypoFinder } from './documents/typo-finder.ts';
export * from './documents/yaml-scalars.ts';
export { invalid } from './errors/errors.ts';
export { toWireBytes } from './kv/key-value.ts';
export * from './live-document/folder-watch.ts';
export * from './recipe-support/client-hooks.ts';
export { type Turn, Turns } from './recipe-support/lock-queue-calls.ts';
export { outageOf } from './recipe-support/outage.ts';
export { limitsOf } from './recipe-support/server-limits.ts';
export { noEntries } from './session/hold-table.ts';
export type { HoldOptions, LeaseHold } from './session/renewer-controller.ts';
export { leaseOptionRules } from './session/session.ts';
export { SharedSession } from './session/shared-session.ts';
export { simulateThread } from './session/thread-access.ts';
export type { Failures } from './transport/connection-failures.ts';
export { RevisionWaiters } from './watch/revision-waiters.ts';
