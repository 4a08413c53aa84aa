import { failedText } from '../policy/fleet/host-text.ts';
import type { HistoryEntry, HistoryKind } from '../policy/records/record-types.ts';
import { formatExplicitSettings } from './format-policy.ts';
import { utcTime } from './format-time.ts';

/**
 * Formats an entry for the history listing:
 * `2026-03-01T12:00:00Z  granted  web/web-1  (slot 3, by coordinator): linux-image-6.1`
 */
export function historyLine(entry: HistoryEntry): string {
  const { at, kind, group, host, name = host, grant: slotId, version, by } = entry;
  const about = [group, name].filter((text) => text !== undefined).join('/');
  const facts = [
    ...(slotId === undefined ? [] : [`slot ${slotId}`]),
    ...(version === undefined ? [] : [`version ${version}`]),
    `by ${by}`,
  ].join(', ');
  return `${utcTime(at)}  ${kind}${about === '' ? '' : `  ${about}`}  (${facts})${reasonOf(entry)}`;
}

/**
 * Formats a history entry for a log:
 * `2026-03-01T12:00:00.000Z granted web-1 in web, slot 3, by coordinator: linux-image-6.1`
 */
export function logLine(entry: HistoryEntry): string {
  const { at, kind, host, name = host, group, grant: slotId, version, by } = entry;
  const isOfVersion = name === undefined && group === undefined && version !== undefined;
  const who = isOfVersion ? ` version ${version}` : name === undefined ? '' : ` ${name}`;
  const of = group === undefined ? '' : ` ${name === undefined ? 'group' : 'in'} ${group}`;
  const slot = slotId === undefined ? '' : `, slot ${slotId}`;
  return `${new Date(at).toISOString()} ${kind}${who}${of}${slot}, by ${by}${reasonOf(entry)}`;
}

/**
 * For each kind of history entry, the text that follows the host or group name. It must suit both
 * reboots and installations.
 */
const sentences: Partial<Readonly<Record<HistoryKind, (version: string | undefined) => string>>> = {
  granted: () => 'acquired a slot',
  done: (version) => `is back in service${version === undefined ? '' : ` on ${version}`}`,
  failed: failedText,
  'given back': () => 'returned its slot without rebooting',
  'unplanned reboot': () => 'rebooted without a slot',
  running: () => 'is running a command',
  quarantined: () => 'was quarantined',
  overdue: (version) =>
    `is overdue${version === undefined ? '' : ` on ${version}`} and still holds its slot`,
  'breaker open': () => 'was halted',
  released: () => 'had its slot released by an operator',
  'unknown group': () => 'is trying to use an undeclared group',
  'id in use twice': () => 'shares its ID with another machine',
  'cannot tell': () => 'may be unpatched',
  'long wait': () => 'has been waiting too long to reboot',
  resolved: () => 'no longer needs attention',
  confirmed: () => 'was reassigned to another machine',
};

/** Formats a history entry as a sentence: `web-1 (web) acquired a slot: linux-image-6.1`. */
export function historySentence(entry: HistoryEntry): string {
  const { kind, host, name = host, group, version } = entry;
  if (kind === 'version blocked') return `the update to ${version} is blocked${reasonOf(entry)}`;
  if (kind === 'resolved' && version !== undefined)
    return `the update to ${version} no longer needs attention`;
  const ofGroup = group === undefined ? 'the fleet' : `group ${group}`;
  if (kind === 'stands still') return `${ofGroup} needs attention${reasonOf(entry)}`;
  const who = name === undefined ? ofGroup : `${name} (${group ?? 'no group'})`;
  if (entry.isDown === true) return `${who} is down${reasonOf(entry)}`;
  const sentence = Object.hasOwn(sentences, kind) ? sentences[kind]?.(version) : kind;
  return `${who} ${sentence}${reasonOf(entry)}`;
}

function reasonOf(entry: HistoryEntry): string {
  const reason = entryReason(entry);
  return reason === '' ? '' : `: ${reason}`;
}

/**
 * Returns an entry's reason. Policy changes store the policy as JSON, which is formatted as
 * readable settings.
 */
export function entryReason({ kind, reason = '' }: HistoryEntry): string {
  if (kind !== 'group set' && kind !== 'fleet set') return reason;
  try {
    return formatExplicitSettings(kind === 'group set' ? 'group' : 'fleet', JSON.parse(reason));
  } catch {
    return reason;
  }
}
