/**
 * Internal names that 1.2 exported from `lockstep/reboot-coordinator/feed`. They are deprecated so
 * that editors don't suggest them.
 */
export {
  /** @deprecated Not meant for applications. */ applyRecord,
  /** @deprecated Not meant for applications. */ FleetFeed,
} from './fleet-feed.ts';
