/** Coordinators of early releases in a fleet of this version. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startFleet } from '../../recipes/reboot-coordinator/test/support/fleet.ts';
import {
  failWithV2,
  startTwoGroups,
} from '../../recipes/reboot-coordinator/test/support/two-groups.ts';
import { noHistory } from './history.ts';
import { versionOf } from './version.ts';

const minuteMs = 60_000;

for (const release of ['1.0.0', '1.1.0'] as const) {
  test(`a coordinator of ${release} obeys a block that only its own failures had caused`, {
    skip: noHistory,
  }, async (t) => {
    const { fleet, web, db } = await startTwoGroups(t);
    fleet.killCoordinator(0);
    fleet.addCoordinator(undefined, await versionOf(release));
    await failWithV2(fleet, web);
    await fleet.run(fleet.operator.resume({ group: 'web' }));
    db.habits.installed = 'v2';
    await fleet.pass(2 * minuteMs);
    assert.equal(db.boots, 1);
    await fleet.run(fleet.operator.resume({ version: 'v2' }));
    await fleet.inState('db-1', 'done');
  });
}

for (const release of ['1.1.0', '1.2.0'] as const) {
  test(`a coordinator of ${release} gives way to this version`, { skip: noHistory }, async (t) => {
    const fleet = await startFleet(t, { hostsCoordinate: true });
    await fleet.group('web', { limit: { count: 1 } });
    fleet.add('old', { group: 'web' }, await versionOf(release));
    await fleet.pass(5_000);
    assert.equal((await fleet.coordinatingMachine())?.id, 'old');
    fleet.add('new', { group: 'web' });
    await fleet.pass(20_000);
    assert.equal((await fleet.coordinatingMachine())?.id, 'new');
  });
}
