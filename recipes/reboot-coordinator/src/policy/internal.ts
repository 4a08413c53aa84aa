/** Inner names of the policy, for the command and the console. They may change with any version. */
export { Schedule } from './calendar/schedule.ts';
export { storedCalendar } from './calendar/typed-window.ts';
export { parseWindow } from './calendar/window.ts';
export { summerTimeWarning } from './calendar/zone-time.ts';
export { Fleet } from './fleet.ts';
export { voterFault } from './host-blocks.ts';
export { FleetKeys } from './keys.ts';
export { hasLabels, parseLabels, showLabels } from './labels.ts';
export { parseLimit, showLimit } from './limit.ts';
export { policyDefaults } from './settings.ts';
export {
  type GroupElsewhere,
  type OtherCoordinator,
  readSlotsElsewhere,
} from './slots-elsewhere.ts';
export { statusOf } from './status.ts';
