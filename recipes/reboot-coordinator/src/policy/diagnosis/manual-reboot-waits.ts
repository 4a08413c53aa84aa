import type { Fleet } from '../fleet/fleet.ts';
import type { Circumstances } from '../rules/decision-inputs.ts';
import { ignoredBy } from '../rules/limit-rules.ts';
import { waitReasonsOf } from '../rules/rules.ts';
import type { WaitReason } from '../rules/wait-reason.ts';
import { requestReboot } from '../steps/reboot-requests.ts';

/** Returns what a host would wait for if an operator requested its reboot now. */
export function manualRebootWaits(fleet: Fleet, id: string, context: Circumstances): WaitReason[] {
  const known = fleet.hosts.get(id);
  if (known === undefined) return [];
  const { now } = context;
  const step =
    known.phase.kind === 'waiting'
      ? undefined
      : requestReboot(known.decoded, { reason: '', origin: 'operator' }, now);
  const decoded = step?.host ?? known.decoded;
  const { phase, health } = decoded;
  if (phase.kind !== 'waiting') return [];
  const isForUnhealthyHost = (health.kind === 'unhealthy' && health.cause === 'check') || undefined;
  const host = {
    ...known,
    decoded,
    phase,
    manualReboot: { by: '', reason: '', at: now, isForUnhealthyHost },
  };
  const group = fleet.group(host.record.group);
  const ignored = ignoredBy(host);
  return waitReasonsOf(
    { ...context, fleet, group, host, ignored, canaryResults: new Map() },
    'grant',
  );
}
