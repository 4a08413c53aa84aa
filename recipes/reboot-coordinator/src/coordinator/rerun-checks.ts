/**
 * Asks hosts to rerun their health checks, so that no decision relies on a host that has just
 * failed. The coordinator does this by clearing the last result in the host's record, so an
 * unresponsive host is never mistaken for a healthy one.
 */
import { type CallOptions, compare } from '@lockstep/client';
import type { Fleet } from '../policy/fleet/fleet.ts';
import type { FleetHost } from '../policy/fleet/fleet-host.ts';
import { budgetsOf } from '../policy/rules/limit-rules.ts';
import { newlyUnhealthy } from '../policy/rules/recheck.ts';
import { requestRerun } from '../policy/steps/health.ts';
import { withQueuePlace } from '../policy/steps/reboot-requests.ts';
import type { FleetStore } from '../store/fleet-store.ts';

/**
 * The size of the largest group, zone or fleet whose hosts are asked to rerun their checks, so that
 * the cost of a reboot doesn't grow with the fleet. Also the number of hosts per transaction.
 */
const rerunHostsMax = 50;

/**
 * Requests a rerun from every host that shares a limit with one of these hosts.
 * @returns the revision of the last write; 0 if there was no host to ask; undefined if a record has
 * changed in the meantime.
 */
export async function requestReruns(
  store: FleetStore,
  fleet: Fleet,
  hosts: readonly FleetHost[],
  call: CallOptions,
): Promise<number | undefined> {
  const { client, keys } = store;
  const ids = new Set(hosts.flatMap((host) => neighborsOf(fleet, host)));
  const writes = [...ids].flatMap((id) => {
    const { decoded: host, revision = 0, alive } = fleet.hosts.get(id) ?? {};
    // Skip hosts that can't respond because they have no agent session.
    if (host === undefined || alive?.session === undefined) return [];
    const step = withQueuePlace(host.phase, revision, requestRerun(host, alive.session));
    const isUnchanged = compare.modRevision(keys.host(id), '=', revision);
    return [{ isUnchanged, operations: store.operations(step, { by: 'coordinator' }) }];
  });
  let revision = 0;
  while (writes.length > 0) {
    const some = writes.splice(0, rerunHostsMax);
    const reply = await client.txn(
      {
        compare: some.map(({ isUnchanged }) => isUnchanged),
        success: some.flatMap(({ operations }) => operations),
      },
      call,
    );
    if (!reply.succeeded) return undefined;
    revision = reply.header.revision;
  }
  return revision;
}

function neighborsOf(fleet: Fleet, host: FleetHost): string[] {
  const { record } = host;
  const up = budgetsOf(fleet, record).flatMap(({ usage, limit, writeOff }) => {
    const permitsAll = usage.slots(limit) + writeOff >= usage.hosts;
    if (permitsAll || usage.hosts > rerunHostsMax) return [];
    return usage.entries('up', { ids: [record.id] }).map(([id]) => id);
  });
  return [...up, ...newlyUnhealthy(fleet, host).map((other) => other.record.id)];
}
