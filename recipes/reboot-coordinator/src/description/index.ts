/**
 * Describes a fleet's state as text for the CLI, the console and webhooks. The strings contain
 * names and reasons supplied by hosts, so callers must escape them.
 */

export { isDown } from '../policy/diagnosis/host-view.ts';
export { failedText, hostWord, listText } from '../policy/fleet/host-text.ts';
export {
  fleetRows,
  groupRows,
  isList,
  type Rows,
  type SettingKind,
  type SettingRow,
  settingWords,
} from '../policy/records/policy-settings.ts';
export { operatorRequestText } from '../policy/records/record-types.ts';
export { namesPackages } from '../policy/records/update.ts';
export { withoutRemedy } from '../policy/rules/wait-reason.ts';
export { hostsByGroup, openingText, unknownGroupText } from './format-group.ts';
export { entryReason, historyLine, logLine } from './format-history.ts';
export {
  awaitedBlockedVersion,
  blockText,
  causeText,
  delayText,
  downProblemOf,
  downText,
  failingCheckOf,
  hostName,
  noChecksText,
  ownReasons,
  patchIssueText,
  reasonText,
  refusalTexts,
  remainingWaits,
  remedyText,
  retryWaitOf,
  runsBlockedVersion,
  runText,
  stateText,
  versionText,
  waitEndText,
} from './format-host.ts';
export { hostLines } from './format-host-details.ts';
export {
  fleetSettings,
  groupSettings,
  type Setting,
  settingLines,
  unsetText,
} from './format-policy.ts';
export { durationOption, roundedDuration, utcTime } from './format-time.ts';
export {
  type HostSign,
  hostSigns,
  marksOf,
  signText,
} from './host-badges.ts';
export { hasAllAnswers, packageLines, packageReport } from './package-report.ts';
export { patchLines, patchReport } from './patch-report.ts';
export { StatusChanges } from './status-changes.ts';
