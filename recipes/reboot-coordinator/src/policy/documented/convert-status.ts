/** Converts the status to the form that the library and `--output json` show. */
import type { FleetStatus, GroupStatus, HostStatus } from '../diagnosis/status.ts';
import { respell } from '../records/respell.ts';
import { hostSpellings } from '../records/stored-spellings.ts';
import { problemKindWords, waitKindWords } from './kinds.ts';
import type * as documented from './status.ts';

const waitReason = { kind: { words: waitKindWords }, remedy: 'cure' } as const;

const problem = {
  kind: { words: problemKindWords },
  remedy: 'cure',
  waitKind: { name: 'block', words: waitKindWords },
} as const;

const host = {
  ...hostSpellings,
  whyNot: { fields: waitReason },
  problems: { fields: problem },
} as const;

const group = {
  isHalted: 'isBreakerOpen',
  waitReasons: { name: 'blocks', fields: waitReason },
  standstill: { fields: { waitReason: { name: 'block', fields: waitReason } } },
  problems: { fields: problem },
} as const;

const fleet = {
  waitReasons: { name: 'blocks', fields: waitReason },
  versionWaitReasons: { name: 'versionBlocks', fields: waitReason },
  blockedVersions: 'stoppedVersions',
  problems: { fields: problem },
  incidents: { fields: { kind: { words: problemKindWords }, problems: { fields: problem } } },
  groups: { fields: group },
  hosts: { fields: host },
} as const;

export function documentedStatus(status: FleetStatus): documented.FleetStatus {
  return respell(status, fleet);
}

export function documentedGroup(status: GroupStatus): documented.GroupStatus {
  return respell(status, group);
}

export function documentedHost(status: HostStatus): documented.HostStatus {
  return respell(status, host);
}
