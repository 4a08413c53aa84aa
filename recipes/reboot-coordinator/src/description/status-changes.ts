import { isDown } from '../policy/diagnosis/host-view.ts';
import type { FleetStatus, HostStatus } from '../policy/diagnosis/status.ts';
import {
  causeText,
  downText,
  hostName,
  ownReasons,
  patchIssueText,
  stateText,
  versionText,
} from './format-host.ts';

/**
 * Describes the differences between consecutive statuses. Ignores durations, which always change.
 */
export class StatusChanges {
  #last: ReadonlyMap<string, string> = new Map();

  linesOf(status: FleetStatus): string[] {
    const facts = linesBySubject(status);
    const lines: string[] = [];
    for (const [subject, fact] of facts) if (this.#last.get(subject) !== fact) lines.push(fact);
    for (const [subject, fact] of this.#last) {
      if (facts.has(subject)) continue;
      const [title = ''] = fact.split(': ');
      if (subject.startsWith('host ')) lines.push(`${title}: removed`);
      else if (subject.startsWith('group ')) lines.push(`${title}: removed`);
    }
    this.#last = facts;
    return lines;
  }
}

function linesBySubject(status: FleetStatus): ReadonlyMap<string, string> {
  const facts = new Map<string, string>();
  const held = status.waitReasons.map(({ message }) => message).join('; ');
  facts.set(
    'fleet',
    `the fleet: ${held === '' ? 'reboots are allowed' : `reboots are on hold because ${held}`}`,
  );
  for (const { name, taken, slots, waitReasons } of status.groups) {
    // Omit the `full` reason, because the hosts' lines already show that all slots are in use.
    const why = waitReasons.filter(({ kind }) => kind !== 'full').map(({ message }) => message);
    const text = why.length === 0 ? '' : `, reboots are on hold because ${why.join('; ')}`;
    facts.set(`group ${name}`, `${name}: ${taken} of ${slots} slots in use${text}`);
  }
  for (const host of status.hosts) facts.set(`host ${host.id}`, hostLine(status, host));
  return facts;
}

function hostLine(status: FleetStatus, host: HostStatus): string {
  const title = `${host.group}/${hostName(host)}`;
  if (host.state === 'waiting') {
    const own = ownReasons(status, host).filter(({ kind }) => kind !== 'behind' && kind !== 'next');
    const why = own.length === 0 ? '' : `: ${own.map(({ message }) => message).join('; ')}`;
    return `${title}: waiting for a slot, ${causeText(host)}${why}`;
  }
  if (isDown(host) && host.slot === undefined) return `${title}: down, ${downText(host, 0)}`;
  const texts = [versionText(host), causeText(host), patchIssueText(host) ?? ''];
  const about = texts.filter((text) => text !== '').join(', ');
  return `${title}: ${stateText(host)}${about === '' ? '' : `, ${about}`}`;
}
