/** Inner names that the packages of Lockstep share. They may change with any version. */
export * from './base/index.ts';
export { limitsOf } from './calls/limits-of.ts';
export type { Failures } from './connection/failures.ts';
export * from './documents/document.ts';
export * from './documents/document-keys.ts';
export * from './documents/layers.ts';
export * from './documents/records.ts';
export * from './documents/shape.ts';
export * from './documents/yaml-words.ts';
export { invalid } from './errors.ts';
export * from './for-recipes.ts';
export { toWireBytes } from './key-value.ts';
export { leaseOptionRules } from './session/session.ts';
export { SharedSession } from './session/shared-session.ts';
export * from './time-zones.ts';
export * from './watch/follow.ts';
export { RevisionWaiters } from './watch/revision-waiters.ts';
export { type Turn, Turns } from './watch/turns.ts';
