import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { connectedAgent, soaked } from '../../../../../test/support/connected-agent.ts';
import { Fleet } from '../fleet/fleet.ts';
import type { FleetHost } from '../fleet/fleet-host.ts';
import { compareEntries } from '../fleet/host-queue.ts';
import { FleetKeys } from '../records/keys.ts';
import { hostStates } from '../records/record-types.ts';
import { whyNot } from '../rules/decide-grants.ts';
import { statusOf } from './status.ts';

const now = Date.UTC(2026, 4, 4, 12);

test('statusOf returns the position of each host in the queue, and the same reasons as whyNot', async () => {
  const host = fc.record({
    group: fc.constantFrom('web', 'db', 'undeclared'),
    zone: fc.constantFrom(undefined, 'a', 'b'),
    state: fc.constantFrom('waiting', ...hostStates),
    notBefore: fc.constantFrom(undefined, now - 1, now + 1),
    isAlive: fc.boolean(),
    isManual: fc.boolean(),
  });
  const operatorRequest = JSON.stringify({ by: 'ann', reason: '', at: now });
  await fc.assert(
    fc.property(fc.array(host, { maxLength: 12 }), fc.boolean(), (hosts, isPaused) => {
      const keys = new FleetKeys();
      const fleet = new Fleet(keys);
      fleet.apply(keys.group('web'), '{"limit":{"count":1}}', 1);
      fleet.apply(keys.group('db'), '{"limit":{"count":9},"windows":["Sun 02:00-04:00"]}', 2);
      fleet.apply(keys.fleet, '{"zoneLimit":{"count":2}}', 3);
      if (isPaused) fleet.apply(keys.fleetPause, operatorRequest, 4);
      for (const [at, { group, zone, state, notBefore, isAlive, isManual }] of hosts.entries()) {
        const id = `h${at}`;
        const request = { at: now, reason: 'kernel', isAsking: true, notBefore };
        const record = { id, group, zone, via: 'agent', state, since: now, request };
        const grant = state === 'granted' ? { id: 'g', at: now, startBy: now } : undefined;
        fleet.apply(keys.host(id), JSON.stringify({ ...record, ...soaked, grant }), 10 + at);
        if (isAlive) fleet.apply(keys.alive(id), JSON.stringify(connectedAgent), 10 + at);
        if (isManual) fleet.apply(keys.now(id), operatorRequest, 10 + at);
      }
      const status = statusOf(fleet, { now });
      assert.equal(status.hosts.length, hosts.length);
      for (const { id, position, whyNot: why } of status.hosts) {
        const alone = fleet.hosts.get(id) ?? assert.fail();
        assert.deepEqual(why ?? [], whyNot(fleet, id, { now }));
        assert.equal(position, positionOf(fleet, alone));
      }
    }),
  );
});

/** Computes the position independently, by counting the hosts that come before. */
function positionOf(fleet: Fleet, { record }: FleetHost): number | undefined {
  const all = [...fleet.group(record.group).queues.values()].flatMap((queue) => [...queue]);
  const own = all.find(({ host }) => host === record.id);
  return own && 1 + all.filter((one) => compareEntries(one, own) < 0).length;
}
