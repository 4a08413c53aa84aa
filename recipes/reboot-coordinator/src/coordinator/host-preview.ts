import { type HostStatus, statusOf } from '../policy/diagnosis/status.ts';
import type { Fleet } from '../policy/fleet/fleet.ts';
import { PolicyError } from '../policy/policy-error.ts';
import type { AliveRecord, RebootRequest } from '../policy/records/record-types.ts';
import { encodeHost } from '../policy/records/stored-host.ts';
import { hostJson } from '../policy/records/stored-spellings.ts';
import type { Circumstances } from '../policy/rules/decision-inputs.ts';
import { recordCheck, withSoakState } from '../policy/steps/health.ts';
import { type PatchIssue, setPatchIssue } from '../policy/steps/patch-issues.ts';
import { requestReboot, withQueuePlace } from '../policy/steps/reboot-requests.ts';
import { type HostFacts, registerHost } from '../policy/steps/registration.ts';
import { HostRefusedError } from '../store/errors.ts';

export interface HostPreview {
  readonly facts: HostFacts;
  /** The reboot request; undefined if the host does not need a reboot. */
  readonly wish?: Pick<RebootRequest, 'reason' | 'target' | 'targetFault' | 'isLast'> | undefined;
  /** The reason this host cannot reboot yet, if any. */
  readonly obstacle?: PatchIssue | undefined;
  /** Why the host's checks are failing, if they are. */
  readonly red?: string | undefined;
}

/**
 * Returns the status that the host would have after registering and requesting a reboot. Modifies
 * `fleet`: pass a copy.
 * @throws HostRefusedError when the host would be refused.
 */
export function previewHost(
  fleet: Fleet,
  { facts, wish, obstacle, red: whyUnhealthy }: HostPreview,
  context: Circumstances,
): HostStatus {
  const { id } = facts;
  const host = fleet.hosts.get(id);
  // Use the highest possible revision, so that a new request sorts to the end of the queue.
  const revision = Number.MAX_SAFE_INTEGER;
  try {
    const joined = registerHost(host?.decoded, facts, context.now);
    const seen =
      whyUnhealthy === undefined
        ? joined
        : recordCheck(joined.host, { cause: 'check', why: whyUnhealthy });
    const known = setPatchIssue(seen.host, obstacle, context.now) ?? seen;
    const place = host?.revision ?? revision;
    const next = wish && requestReboot(known.host, { ...wish, origin: 'source' }, context.now);
    const { host: queued } = next === undefined ? known : withQueuePlace(host?.phase, place, next);
    const session = 'preview';
    const record = encodeHost(withSoakState(queued, { kind: 'healthy', session }));
    const key = fleet.keys.host(id);
    fleet.apply(key, hostJson(record), next === undefined ? place : revision);
    const bootId = facts.bootId ?? 'unknown';
    const alive: AliveRecord = { bootId, instance: session, session, knowsNewKernel: true };
    fleet.apply(fleet.keys.alive(id), JSON.stringify(alive), revision);
  } catch (error) {
    throw error instanceof PolicyError ? new HostRefusedError(error.message) : error;
  }
  const found = statusOf(fleet, context).hosts.find((one) => one.id === id);
  if (found === undefined) throw new HostRefusedError(`the record for host ${id} is invalid`);
  return found;
}
