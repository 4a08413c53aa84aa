/** The rules that only concern `lockstep reboot run`. */
import { nameOf } from '../fleet-host.ts';
import { isRun, type RegisteredHost, requestOf, slotOf } from '../records/host-phases.ts';
import { pausedFleet } from './group-rules.ts';
import type { FleetContext, HostContext } from './rule-context.ts';
import type { Block } from './wait-reason.ts';

export function unconfirmed({ host: { phase, alive } }: HostContext): Block | undefined {
  if (alive === undefined || requestOf(phase)?.run?.session === alive.session) return undefined;
  return { kind: 'later', message: 'its agent has reconnected, and has yet to confirm the run' };
}

/** After a restore, the records may lack the slot of a host that is down. */
export function pausedAfterRestore(context: FleetContext): Block | undefined {
  return context.fleet.paused?.by === 'coordinator' ? pausedFleet(context) : undefined;
}

/** Hotfixes may exceed the limit, so they go one at a time. */
export function otherHotfix({ group, host }: HostContext): Block | undefined {
  if (requestOf(host.phase)?.run?.hotfix === undefined) return undefined;
  for (const other of group.holders.values()) {
    if (requestOf(other.phase)?.run?.hotfix === undefined || 'failure' in other.phase) continue;
    return {
      kind: 'behind',
      message: `${nameOf(other)} is also down, and is running its command first`,
    };
  }
  return undefined;
}

/**
 * Returns why a waiting run must exit without running, so that a bad deploy stops at its first
 * host. Agents apply this rule themselves, so it also holds under an older coordinator.
 * @param hosts all hosts in the run's group.
 */
export function whyRunRejected(
  { since, isHotfix }: { readonly since: number; readonly isHotfix: boolean },
  hosts: Iterable<RegisteredHost>,
): string | undefined {
  for (const { id, name = id, phase, lastRun } of hosts) {
    if (lastRun?.failedAt === undefined) continue;
    if (lastRun.failedAt > since) return `a run failed on ${name} while this one was waiting`;
    if (isHotfix || !isRun(phase) || slotOf(phase)?.id !== lastRun.grant) continue;
    if (phase.kind === 'broken')
      return `${name} is unhealthy after a run; fix it first, for example with "lockstep reboot run" on that host`;
    if (lastRun.error !== undefined) return `a run has just failed on ${name}: ${lastRun.error}`;
  }
  return undefined;
}
