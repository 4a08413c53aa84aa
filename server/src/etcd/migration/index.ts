/** Migrations from etcd or Lockstep, used by the CLI. */
export type { EtcdClientOptions, EtcdUser } from '../client/etcd-client.ts';
export { SideError, SilentError } from './cluster-client.ts';
export { hasOtherKeys } from './keys-outside-prefix.ts';
export { type LockHandling, Migration } from './migration.ts';
export type {
  MigrationEvent,
  MigrationResult,
  SideName,
} from './progress-events.ts';
