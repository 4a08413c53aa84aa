/** The protocol between clients and members; see docs/reference/protocol.md. */
export * from './address.ts';
export * from './auth-model.ts';
export * from './bytes.ts';
export * from './errors.ts';
export * from './frame.ts';
export type * from './history-model.ts';
export * from './json-bounds.ts';
export * from './limits.ts';
export * from './method-names.ts';
export * from './methods.ts';
export * from './model.ts';
export { nearest } from './nearest.ts';
export * from './params.ts';
export * from './parse.ts';
export * from './queue-key.ts';
export type * from './rate-model.ts';
export * from './request-limits.ts';
export * from './watch-model.ts';
