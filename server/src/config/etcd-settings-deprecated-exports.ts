/**
 * Internal names that version 1.2 exported from `lockstep/server/etcd-settings`. They are marked
 * deprecated so that editors don't suggest them.
 */
export {
  /** @deprecated Not meant for applications. */ durationMs,
  /** @deprecated Not meant for applications. */ type EtcdFile,
  /** @deprecated Not meant for applications. */ type EtcdGiven,
  /** @deprecated Not meant for applications. */ type EtcdReading,
  /** @deprecated Not meant for applications. */ type EtcdSettings,
  /** @deprecated Not meant for applications. */ etcdFromEnvironment,
  /** @deprecated Not meant for applications. */ etcdFromOptions,
  /** @deprecated Not meant for applications. */ etcdVariable,
  /** @deprecated Not meant for applications. */ type MergedSettings,
  /** @deprecated Not meant for applications. */ mergeSources,
  /** @deprecated Not meant for applications. */ rawFromEtcd,
} from './etcd-settings.ts';
