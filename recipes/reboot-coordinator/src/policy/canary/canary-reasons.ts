import { hasLeft } from '../fleet/departed-hosts.ts';
import { availabilityOf, type FleetHost, nameOf } from '../fleet/fleet-host.ts';
import { downSentence } from '../fleet/host-text.ts';
import { holdsSlot } from '../records/host-phases.ts';
import { lastingReason, type WaitReason } from '../rules/wait-reason.ts';

export function canaryWait(message: string, until?: number): WaitReason {
  return { kind: 'canary', message, ...(until === undefined ? {} : { until }) };
}

/** If there is no canary yet, the requesting host becomes the canary. */
export function waitForCanary(
  first: FleetHost | undefined,
  update: string,
): WaitReason | undefined {
  if (first === undefined) return undefined;
  const isLost = availabilityOf(first) === 'lost';
  return isLost
    ? canaryDownReason(first)
    : canaryWait(`${nameOf(first)} is the canary for ${update}`);
}

export function canaryDownReason(host: FleetHost): WaitReason {
  const { health, phase, record } = host;
  const why = health.kind === 'unhealthy' && !holdsSlot(phase) ? ` (${health.why})` : '';
  const message = `in group ${record.group}, canary ${downSentence([host])}${why}`;
  // The wait needs no operator if the canary was stopped permanently, because it will be removed
  // automatically.
  if (hasLeft(host)) return { kind: 'canary', message };
  return { ...lastingReason('canary', message), canary: record.id };
}
