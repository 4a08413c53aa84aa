/**
 * Describes a fleet's state as text for the CLI, the console and webhooks. The strings contain
 * names and reasons supplied by hosts, so callers must escape them.
 */

export { failedText, hostWord, listText } from '../policy/host-text.ts';
export { isDown } from '../policy/host-view.ts';
export { orderText } from '../policy/records/records.ts';
export {
  fleetRows,
  groupRows,
  isList,
  type Rows,
  type SettingKind,
  type SettingRow,
  settingWords,
} from '../policy/records/settings.ts';
export { withoutCure } from '../policy/rules/wait-reason.ts';
export { hostsByGroup, openingText, unknownGroupText } from './group.ts';
export { entryReason, historyLine, historySentence, logLine } from './history.ts';
export {
  blockText,
  causeText,
  cureText,
  delayText,
  downText,
  hostName,
  noChecksText,
  ownReasons,
  reasonText,
  redCheckOf,
  refusalTexts,
  runText,
  stateText,
  unknownNeedText,
  versionText,
} from './host.ts';
export { hostLines } from './host-lines.ts';
export {
  type HostMark,
  type HostSign,
  hostSigns,
  marksOf,
  signsOf,
  signText,
} from './host-signs.ts';
export { type PatchReport, patchLines, patchReport } from './patch-report.ts';
export {
  fleetSettings,
  groupSettings,
  type Setting,
  settingLines,
  unsetText,
} from './policy.ts';
export { StatusChanges } from './status-changes.ts';
export { durationOption, roundedDuration, utcTime } from './time.ts';
