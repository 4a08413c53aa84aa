import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diagnoseGroups, fleetProblems } from '../diagnosis/group-and-fleet-problems.ts';
import { incidentsIn } from '../diagnosis/incidents.ts';
import { Fleet } from '../fleet/fleet.ts';
import { FleetKeys } from '../records/keys.ts';
import { alertsIn } from './alerts.ts';

test('alertsIn returns quarantined hosts, undeclared groups with waiting hosts, and blocked versions', () => {
  const keys = new FleetKeys();
  const fleet = new Fleet(keys);
  const write = (key: string, value: object) => fleet.apply(key, JSON.stringify(value), 1);
  const request = { at: 1, reason: 'kernel', isAsking: true };
  const host = { via: 'agent', state: 'waiting', request };
  write(keys.group('web'), { limit: { count: 1 } });
  write(keys.host('w1'), {
    ...host,
    id: 'w1',
    name: 'web-1',
    group: 'web',
    since: 5,
    loop: { cause: 'kernel', boots: 3 },
  });
  write(keys.host('w2'), { ...host, id: 'w2', group: 'web', since: 5 });
  write(keys.host('m1'), { ...host, id: 'm1', group: 'wbe', since: 7 });
  write(keys.host('m2'), { ...host, id: 'm2', group: 'wbe', since: 6 });
  write(keys.host('n1'), { ...host, id: 'n1', group: 'new', since: 6, state: 'idle' });
  for (const grant of ['1', '2', '3']) {
    const failed = { host: `w${grant}`, group: 'web', reason: 'no', version: 'v2' };
    write(keys.failure('web', grant), { ...failed, at: Number(grant) });
  }
  const [ofFleet, all] = [fleetProblems(fleet, { now: 10 }), diagnoseGroups(fleet, { now: 10 })];
  assert.deepEqual(
    alertsIn(ofFleet, all, incidentsIn(fleet, ofFleet, all)).map(
      ({ reason, subject, ...alert }) => alert,
    ),
    [
      { kind: 'quarantined', group: 'web', host: 'w1', name: 'web-1', since: 5 },
      { kind: 'unknown group', group: 'wbe', host: 'm2', name: 'm2', since: 6 },
      { kind: 'version blocked', version: 'v2', since: 1 },
    ],
  );
});
