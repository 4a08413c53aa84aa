/**
 * Internal names that version 1.2 exported from `lockstep/server/migration`. The deprecation tag
 * keeps editors from suggesting them.
 */
export {
  /** @deprecated Not meant for applications. */ type EtcdClientOptions,
  /** @deprecated Not meant for applications. */ type EtcdTls,
  /** @deprecated Not meant for applications. */ type EtcdUser,
  /** @deprecated Not meant for applications. */ type LockHandling,
  /** @deprecated Not meant for applications. */ Migration,
  /** @deprecated Not meant for applications. */ MigrationError,
  /** @deprecated Not meant for applications. */ type MigrationEvent,
  /** @deprecated Not meant for applications. */ type MigrationOptions,
  /** @deprecated Not meant for applications. */ type MigrationResult,
  /** @deprecated Not meant for applications. */ markerPrefix,
  /** @deprecated Not meant for applications. */ SideError,
  /** @deprecated Not meant for applications. */ type SideName,
  /** @deprecated Not meant for applications. */ SilentError,
} from './index.ts';
