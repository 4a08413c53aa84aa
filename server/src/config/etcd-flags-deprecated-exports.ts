/**
 * Internal names that version 1.2 exported from `lockstep/server/etcd-flags`. They are marked
 * deprecated so that editors don't suggest them.
 */
export {
  /** @deprecated Not meant for applications. */ etcdFixedFlags,
  /** @deprecated Not meant for applications. */ etcdFlagsWithFixedValue,
  /** @deprecated Not meant for applications. */ etcdFlagWords,
  /** @deprecated Not meant for applications. */ etcdIdleFlags,
  /** @deprecated Not meant for applications. */ etcdRefusedFlags,
  /** @deprecated Not meant for applications. */ etcdSettingFlags,
  /** @deprecated Not meant for applications. */ etcdSharedFlags,
  /** @deprecated Not meant for applications. */ etcdSwitches,
} from './etcd-flags.ts';
