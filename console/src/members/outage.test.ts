import assert from 'node:assert/strict';
import { test } from 'node:test';
import { consequenceOf } from './outage.ts';

/** @param states a letter for each member: u is up, d is down, and l is a learner that is down. */
function consequence(states: string): string {
  const members = [...states].map((name, at) => ({
    memberId: `${at}`,
    name,
    clientAddress: '',
    peerAddress: '',
    isLearner: name === 'l',
  }));
  const down = members.filter(({ name }) => name !== 'u');
  return consequenceOf(
    members,
    down.map((member) => ({ member, since: undefined, reason: undefined })),
  );
}

test('the consequence of an outage counts the voting members', () => {
  assert.deepEqual(['u', 'uuu', 'uud', 'udd', 'uuuud', 'uudd', 'uuul'].map(consequence), [
    '1 member is up: a loss stops writes.',
    '3 members are up: writes go on if 1 fails.',
    '2 of 3 members are left: one more loss stops writes.',
    '1 of 3 members is left: writes are stopped until 1 more is back.',
    '4 of 5 members are left: writes go on if 1 fails.',
    '2 of 4 members are left: writes are stopped until 1 more is back.',
    '3 voting members are up: writes go on if 1 fails.',
  ]);
});
