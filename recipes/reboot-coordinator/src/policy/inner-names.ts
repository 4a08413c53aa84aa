/** Inner names that version 1.2 exported from `lockstep/reboot-coordinator/policy`. The mark keeps editors from suggesting them. */
export {
  /** @deprecated Not meant for applications. */ Schedule,
} from './calendar/schedule.ts';
export {
  /** @deprecated Not meant for applications. */ storedCalendar,
} from './calendar/typed-window.ts';
export {
  /** @deprecated Not meant for applications. */ parseWindow,
  /** @deprecated Not meant for applications. */ type Window,
} from './calendar/window.ts';
export {
  /** @deprecated Not meant for applications. */ summerTimeWarning,
} from './calendar/zone-time.ts';
export type {
  /** @deprecated Not meant for applications. */ Circumstances,
} from './circumstances.ts';
export {
  /** @deprecated Not meant for applications. */ type Decision,
  /** @deprecated Not meant for applications. */ decide,
  /** @deprecated Not meant for applications. */ type Granting,
  /** @deprecated Not meant for applications. */ whyNot,
} from './decision.ts';
export {
  /** @deprecated Not meant for applications. */ Fleet,
} from './fleet.ts';
export {
  /** @deprecated Not meant for applications. */ voterFault,
} from './host-blocks.ts';
export {
  /** @deprecated Not meant for applications. */ FleetKeys,
} from './keys.ts';
export {
  /** @deprecated Not meant for applications. */ hasLabels,
  /** @deprecated Not meant for applications. */ parseLabels,
  /** @deprecated Not meant for applications. */ showLabels,
} from './labels.ts';
export {
  /** @deprecated Not meant for applications. */ parseLimit,
  /** @deprecated Not meant for applications. */ showLimit,
  /** @deprecated Not meant for applications. */ slotsOf,
} from './limit.ts';
export {
  /** @deprecated Not meant for applications. */ type AliveRecord,
  /** @deprecated Not meant for applications. */ historyKinds,
  /** @deprecated Not meant for applications. */ hostStates,
  /** @deprecated Not meant for applications. */ type PaceRecord,
} from './records.ts';
export {
  /** @deprecated Not meant for applications. */ policyDefaults,
} from './settings.ts';
export {
  /** @deprecated Not meant for applications. */ type GroupElsewhere,
  /** @deprecated Not meant for applications. */ type OtherCoordinator,
  /** @deprecated Not meant for applications. */ otherCoordinators,
  /** @deprecated Not meant for applications. */ readSlotsElsewhere,
  /** @deprecated Not meant for applications. */ type SlotsElsewhereOptions,
} from './slots-elsewhere.ts';
export {
  /** @deprecated Not meant for applications. */ statusOf,
} from './status.ts';
