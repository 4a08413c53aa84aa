/**
 * Asks hosts to run their checks once more, so that no decision rests on a host that has failed in
 * the last seconds.
 * To ask, the coordinator removes the last result from the host's record. So a silent host is never
 * taken for a healthy one. This needs no new key or permission, so agents of 1.0 answer too.
 */
import { type CallOptions, compare } from '@lockstep/client';
import type { Fleet } from '../policy/fleet.ts';
import type { FleetHost } from '../policy/fleet-host.ts';
import { decodeHost } from '../policy/records/stored-host.ts';
import { budgetsOf } from '../policy/rules/limit-blocks.ts';
import { turnedRed } from '../policy/rules/recheck.ts';
import { asked } from '../policy/steps/health.ts';
import { withPlace } from '../policy/steps/requests.ts';
import type { FleetStore } from '../store/fleet-store.ts';

/**
 * The hosts of a larger group, zone or fleet are not asked, so that the cost of a reboot does not grow with the fleet.
 * Also the number of hosts in a transaction.
 */
const askedMax = 50;

/**
 * Asks the hosts that share a limit with one of these hosts.
 * @returns the revision of the last write; 0 if nobody had to be asked; undefined if a record has changed meanwhile.
 */
export async function askNeighbours(
  store: FleetStore,
  fleet: Fleet,
  hosts: readonly FleetHost[],
  call: CallOptions,
): Promise<number | undefined> {
  const { client, keys } = store;
  const ids = new Set(hosts.flatMap((host) => neighboursOf(fleet, host)));
  const writes = [...ids].flatMap((id) => {
    const { record, revision = 0, alive } = fleet.hosts.get(id) ?? {};
    // Hosts without an agent, and agents of 0.1.0, cannot answer.
    if (record === undefined || alive?.session === undefined) return [];
    const host = decodeHost(record);
    const step = withPlace(host.phase, revision, asked(host, alive.session));
    const isUnchanged = compare.modRevision(keys.host(id), '=', revision);
    return [{ isUnchanged, operations: store.operations(step, { by: 'coordinator' }) }];
  });
  let revision = 0;
  while (writes.length > 0) {
    const some = writes.splice(0, askedMax);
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

function neighboursOf(fleet: Fleet, host: FleetHost): string[] {
  const { record } = host;
  const up = budgetsOf(fleet, record).flatMap(({ usage, limit, writeOff }) => {
    const permitsAll = usage.slots(limit) + writeOff >= usage.hosts;
    if (permitsAll || usage.hosts > askedMax) return [];
    return usage.entries('up', { ids: [record.id] }).map(([id]) => id);
  });
  return [...up, ...turnedRed(fleet, host).map((other) => other.record.id)];
}
