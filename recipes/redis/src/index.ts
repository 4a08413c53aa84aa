/** Using Redis with Lockstep: fenced writes. `Mirror` is an extra. */
export { MirrorMismatchError, StaleTokenError } from './errors.ts';
export {
  Fence,
  type FencedCommand,
  type FencedSetOptions,
  type FenceOptions,
  type TokenHolder,
} from './fence.ts';
export { Mirror, type MirrorOptions, type MirrorState } from './mirror.ts';
export type {
  ConnectionOptions,
  OriginRedis,
  RedisArgument,
  RedisConnection,
  ScriptRedis,
} from './redis-client-types.ts';
