import type { HistoryEntry, HistoryKind } from '../policy/records/records.ts';
import { givenSettings } from './policy.ts';
import { utcTime } from './time.ts';

/** `2026-03-01T12:00:00Z  granted  web/web-1  (slot 3, by coordinator): linux-image-6.1` */
export function historyLine(entry: HistoryEntry): string {
  const { at, kind, group, host, name = host, grant, version, by } = entry;
  const about = [group, name].filter((text) => text !== undefined).join('/');
  const facts = [
    ...(grant === undefined ? [] : [`slot ${grant}`]),
    ...(version === undefined ? [] : [`version ${version}`]),
    `by ${by}`,
  ].join(', ');
  return `${utcTime(at)}  ${kind}${about === '' ? '' : `  ${about}`}  (${facts})${reasonOf(entry)}`;
}

/** `2026-03-01T12:00:00.000Z granted web-1 of web, slot 3, by coordinator: linux-image-6.1` */
export function logLine(entry: HistoryEntry): string {
  const { at, kind, host, name = host, group, grant, version, by } = entry;
  const isOfVersion = name === undefined && group === undefined && version !== undefined;
  const who = isOfVersion ? ` version ${version}` : name === undefined ? '' : ` ${name}`;
  const of = group === undefined ? '' : ` ${name === undefined ? 'group' : 'of'} ${group}`;
  const slot = grant === undefined ? '' : `, slot ${grant}`;
  return `${new Date(at).toISOString()} ${kind}${who}${of}${slot}, by ${by}${reasonOf(entry)}`;
}

const sentences: Partial<Readonly<Record<HistoryKind, string>>> = {
  granted: 'may reboot',
  done: 'is back in service',
  failed: 'failed to reboot',
  'given back': 'did not reboot and gave its slot back',
  'unplanned reboot': 'has rebooted without a slot',
  quarantined: 'gets no more slots',
  overdue: 'is not back in time and keeps its slot',
  'breaker open': 'is stopped until an operator resumes it',
  released: 'had its slot taken away',
  'unknown group': 'asks for a group that is not declared',
  'id in use twice': 'has an id that two machines use',
  'stands still': 'cannot reboot, and its group stands still',
  'cannot tell': 'cannot tell whether it needs a reboot',
  'long wait': 'has waited too long for its reboot',
  confirmed: 'goes on as another machine',
};

/** `web-1 (web) may reboot: linux-image-6.1` */
export function historySentence(entry: HistoryEntry): string {
  const { kind, host, name = host, group, version } = entry;
  if (kind === 'version blocked')
    return `no host may ${version?.includes('=') ? 'install' : 'reboot into'} ${version}${reasonOf(entry)}`;
  if (kind === 'stands still' && group === undefined)
    return `the fleet stands still${reasonOf(entry)}`;
  const who = name === undefined ? `the group ${group}` : `${name} (${group ?? 'no group'})`;
  return `${who} ${sentences[kind] ?? kind}${reasonOf(entry)}`;
}

function reasonOf(entry: HistoryEntry): string {
  const reason = entryReason(entry);
  return reason === '' ? '' : `: ${reason}`;
}

/** Returns the reason of an entry. Entries of policies have the policy as JSON, of which people read the settings. */
export function entryReason({ kind, reason = '' }: HistoryEntry): string {
  if (kind !== 'group set' && kind !== 'fleet set') return reason;
  try {
    return givenSettings(kind === 'group set' ? 'group' : 'fleet', JSON.parse(reason));
  } catch {
    return reason;
  }
}
