/** Migrations from etcd or Lockstep, used by the CLI. */
export type { EtcdTls } from '../client/dialing.ts';
export type { EtcdClientOptions, EtcdUser } from '../client/etcd-client.ts';
export { SideError, SilentError } from './cluster-client.ts';
export {
  MigrationError,
  type MigrationEvent,
  type MigrationResult,
  type SideName,
} from './events.ts';
export { markerPrefix } from './marker.ts';
export { type LockHandling, Migration, type MigrationOptions } from './migration.ts';
export { hasOtherKeys } from './other-keys.ts';
