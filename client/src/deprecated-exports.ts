/**
 * Internals that version 1.2 exported from `lockstep/client`. The tag keeps editors from suggesting
 * them.
 */
export {
  /** @deprecated Not meant for applications. */ checkedClient,
  /** @deprecated Not meant for applications. */ checkOptionNames,
  /** @deprecated Not meant for applications. */ hasSubscribers,
  /** @deprecated Not meant for applications. */ invalid,
  /** @deprecated Not meant for applications. */ isFinishing,
  /** @deprecated Not meant for applications. */ isQueueKeyOf,
  /** @deprecated Not meant for applications. */ keepOpen,
  /** @deprecated Not meant for applications. */ kindInQueueKey,
  /** @deprecated Not meant for applications. */ leaseInHex,
  /** @deprecated Not meant for applications. */ lockChannel,
  /** @deprecated Not meant for applications. */ RevisionWaiters,
  /** @deprecated Not meant for applications. */ TransientMap,
  /** @deprecated Not meant for applications. */ waitChannels,
} from './internal.ts';
