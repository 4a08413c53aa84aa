/** Describes what has happened to hosts in plain English. */

import { holdsSlot } from '../records/host-phases.ts';
import type { HostRecord } from '../records/record-types.ts';
import { namesPackages } from '../records/update.ts';
import { type FleetHost, isUnproven, nameOf } from './fleet-host.ts';

const namesShownMax = 3;

/** Formats a list as `a`, `a and b`, `a, b and c`, or `a, b, c and 2 more`. */
export function listText(all: readonly string[], count = all.length): string {
  const shown = all.slice(0, namesShownMax);
  const last = count > shown.length ? `${count - shown.length} more` : shown.pop();
  return shown.length === 0 ? (last ?? '') : `${shown.join(', ')} and ${last}`;
}

/**
 * Returns the CLI argument that selects the host: its name, or its ID if the name would need shell
 * quoting.
 */
export function hostWord({ id, name }: Pick<HostRecord, 'id' | 'name'>): string {
  return name !== undefined && /^\w[\w.-]*$/.test(name) ? name : id;
}

/** Returns `has failed on 6.1.0-32` or, for packages, `has failed on the update to nginx=1.22`. */
export function failedText(version: string | undefined, verb: 'has' | 'have' = 'has'): string {
  if (version === undefined) return `${verb} failed`;
  return `${verb} failed ${namesPackages(version) ? 'on the update to' : 'on'} ${version}`;
}

/**
 * Says why these hosts count as down, as in `db-1 has failed on 6.1.0-32` or `db-1 and db-2 are
 * failing their checks`.
 */
export function downSentence(hosts: readonly FleetHost[]): string {
  const alike = new Map<string, { readonly several: string; readonly names: string[] }>();
  for (const host of [...hosts].sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1))) {
    const [one, several] = whyDown(host);
    alike.set(one, { several, names: [...(alike.get(one)?.names ?? []), nameOf(host)] });
  }
  return [...alike]
    .map(([one, { several, names }]) => `${listText(names)} ${names.length === 1 ? one : several}`)
    .join(', and ');
}

function whyDown(host: FleetHost): readonly [one: string, several: string] {
  const { phase, health, alive, record } = host;
  const be = (what: string) => [`is ${what}`, `are ${what}`] as const;
  if (phase.kind === 'overdue') {
    const { version } = phase.failure;
    return be(`overdue${version === undefined ? '' : ` after the update to ${version}`}`);
  }
  if ('failure' in phase && holdsSlot(phase))
    return [failedText(phase.failure.version), failedText(phase.failure.version, 'have')];
  if (record.via === 'agent' && alive === undefined)
    return ['is not responding', 'are not responding'];
  if (isUnproven(host)) return ['has only just started', 'have only just started'];
  if (health.kind !== 'unhealthy') return be('down');
  if (health.cause === 'check') return ['is failing its checks', 'are failing their checks'];
  return be(
    health.cause === 'returning' ? 'still returning to service' : 'not confirmed to be in rotation',
  );
}

/**
 * Explains why a host in a reboot loop is quarantined. Resuming it without a fix would only restart
 * the loop.
 */
export function quarantineTexts(host: Pick<HostRecord, 'id' | 'name' | 'loop'>): {
  readonly why: string;
  readonly remedy: string;
} {
  const { boots = 0, cause = '' } = host.loop ?? {};
  return {
    why: `${boots} ${boots === 1 ? 'reboot' : 'reboots'} for ${cause} did not help`,
    remedy: `investigate, then run: lockstep reboot resume --host ${hostWord(host)}`,
  };
}

/** Names the waiting hosts, as in `db-2 and db-3 are waiting`. */
export function waitersText(names: readonly string[]): string {
  if (names.length === 0) return 'reboots are on hold';
  return `${listText([...names].sort())} ${names.length === 1 ? 'is waiting' : 'are waiting'}`;
}
