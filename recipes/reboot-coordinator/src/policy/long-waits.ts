import type { Alert } from './alerts.ts';
import type { Fleet } from './fleet.ts';
import type { FleetGroup } from './fleet-group.ts';
import { type FleetHost, nameOf } from './fleet-host.ts';
import { failureOf, requestOf, stateOf } from './records/phases.ts';
import { policyDefaults } from './records/settings.ts';
import type { Circumstances } from './rules/circumstances.ts';
import { reasonsIn } from './rules/decision.ts';

const { longWaitMs } = policyDefaults;
const dayMs = 24 * 3_600_000;
/** A pause can hold a large group. The alerts then name the hosts that have waited longest, and count the others. */
const namedMax = 10;

/** Returns the hosts that have needed a reboot for too long, whatever the reason. The alert begins anew each week. */
export function longWaitsIn(fleet: Fleet, what: Circumstances): Alert[] {
  return [...fleet.groups.values()].flatMap((group) => longWaitsOf(fleet, group, what));
}

function longWaitsOf(fleet: Fleet, group: FleetGroup, what: Circumstances): Alert[] {
  const askedAt = ({ phase }: FleetHost): number => requestOf(phase)?.at ?? what.now;
  const late = [...group.hosts.values()].filter((host) => what.now - askedAt(host) >= longWaitMs);
  if (late.length === 0) return [];
  const reasons = reasonsIn(fleet, group, what);
  const others = late.length > namedMax ? `, like ${late.length - 1} other hosts` : '';
  return late
    .sort((a, b) => askedAt(a) - askedAt(b))
    .slice(0, namedMax)
    .map((host) => {
      const weeks = Math.floor((what.now - askedAt(host)) / longWaitMs);
      const [block] = reasons.whyNot(host);
      const why = block?.message ?? failureOf(host.phase)?.reason ?? `it is ${stateOf(host.phase)}`;
      return {
        kind: 'long wait',
        group: group.name,
        host: host.record.id,
        name: nameOf(host),
        since: askedAt(host) + weeks * longWaitMs,
        reason: `${(weeks * longWaitMs) / dayMs} days${others}: ${why}`,
      };
    });
}
