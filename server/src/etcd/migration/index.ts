/** Migrations from etcd or Lockstep, used by the CLI. */
export type { EtcdTls } from '../client/dialing.ts';
export type { EtcdClientOptions, EtcdUser } from '../client/etcd-client.ts';
export { SideError, SilentError } from './cluster-client.ts';
export { hasOtherKeys } from './keys-outside-prefix.ts';
export { markerPrefix } from './marker-key.ts';
export { type LockHandling, Migration, type MigrationOptions } from './migration.ts';
export {
  MigrationError,
  type MigrationEvent,
  type MigrationResult,
  type SideName,
} from './progress-events.ts';
