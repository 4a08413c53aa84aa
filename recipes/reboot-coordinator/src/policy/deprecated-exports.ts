/**
 * Internal names that 1.2 exported from `lockstep/reboot-coordinator/policy`. They are deprecated
 * so that editors don't suggest them.
 */

export {
  /** @deprecated Not meant for applications. */ storedCalendar,
} from './calendar/normalize-window.ts';
export {
  /** @deprecated Not meant for applications. */ Schedule,
} from './calendar/schedule.ts';
export {
  /** @deprecated Not meant for applications. */ parseWindow,
  /** @deprecated Not meant for applications. */ type Window,
} from './calendar/window.ts';
export {
  /** @deprecated Not meant for applications. */ summerTimeWarning,
} from './calendar/zone-time.ts';
export {
  /** @deprecated Not meant for applications. */ statusOf,
} from './diagnosis/status.ts';
export {
  /** @deprecated Not meant for applications. */ Fleet,
} from './fleet/fleet.ts';
export {
  /** @deprecated Not meant for applications. */ type GroupElsewhere,
  /** @deprecated Not meant for applications. */ type OtherCoordinator,
  /** @deprecated Not meant for applications. */ otherCoordinators,
  /** @deprecated Not meant for applications. */ readSlotsElsewhere,
  /** @deprecated Not meant for applications. */ type SlotsElsewhereOptions,
} from './records/imported-slots.ts';
export {
  /** @deprecated Not meant for applications. */ FleetKeys,
} from './records/keys.ts';
export {
  /** @deprecated Not meant for applications. */ hasLabels,
  /** @deprecated Not meant for applications. */ parseLabels,
  /** @deprecated Not meant for applications. */ showLabels,
} from './records/labels.ts';
export {
  /** @deprecated Not meant for applications. */ parseLimit,
  /** @deprecated Not meant for applications. */ showLimit,
  /** @deprecated Not meant for applications. */ slotsOf,
} from './records/limit.ts';
export {
  /** @deprecated Not meant for applications. */ policyDefaults,
} from './records/policy-settings.ts';
export {
  /** @deprecated Not meant for applications. */ type AliveRecord,
  /** @deprecated Not meant for applications. */ historyKinds,
  /** @deprecated Not meant for applications. */ hostStates,
  /** @deprecated Not meant for applications. */ type PaceRecord,
} from './records/record-types.ts';
export {
  /** @deprecated Not meant for applications. */ type Decision,
  /** @deprecated Not meant for applications. */ decide,
  /** @deprecated Not meant for applications. */ type Granting,
  /** @deprecated Not meant for applications. */ whyNot,
} from './rules/decide-grants.ts';
export type {
  /** @deprecated Not meant for applications. */ Circumstances,
} from './rules/decision-inputs.ts';
export {
  /** @deprecated Not meant for applications. */ voterFault,
} from './rules/host-rules.ts';
