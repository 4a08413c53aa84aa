import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Fleet, FleetKeys, statusOf } from '@lockstep/reboot-coordinator/internal/policy';
import { fleetConcerns } from './fleet-concerns.ts';
import { pictureOf } from './fleet-picture.ts';

const now = Date.UTC(2026, 4, 4, 12);

function titlesFor(cause: string, ageMs: number): string[] {
  const fleet = new Fleet(new FleetKeys());
  const unknownNeed = { since: now - ageMs, why: 'it says so', cause };
  const host = { id: 'a', group: 'web', via: 'agent', state: 'idle', since: now, unknownNeed };
  fleet.apply(fleet.keys.host('a'), JSON.stringify(host), 1);
  fleet.apply(fleet.keys.alive('a'), '{"bootId":"b","instance":"i"}', 1);
  return fleetConcerns(pictureOf(statusOf(fleet, { now }))).map(({ title }) => title);
}

test('a host that cannot tell needs attention only when the webhook is told, too', () => {
  assert.deepEqual(titlesFor('unanswered', 0), []);
  assert.deepEqual(titlesFor('installing', 60_000), []);
  assert.deepEqual(titlesFor('installing', 3_600_000), [
    'Host a cannot tell whether it needs a reboot',
  ]);
});

test('an old kernel and a missing balancer have the names that the command gives them', () => {
  assert.deepEqual(titlesFor('outdated', 0), ['Host a is not patched']);
  assert.deepEqual(titlesFor('no-balancer', 3_600_000), ['Host a cannot be drained']);
});
