/** Inner names that version 1.2 exported from `lockstep/reboot-coordinator/feed`. The mark keeps editors from suggesting them. */
export {
  /** @deprecated Not meant for applications. */ applyRecord,
  /** @deprecated Not meant for applications. */ FleetFeed,
} from './fleet-feed.ts';
