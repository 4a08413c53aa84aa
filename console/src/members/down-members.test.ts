import assert from 'node:assert/strict';
import { test } from 'node:test';
import { faultToleranceText } from './down-members.ts';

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
  return faultToleranceText(
    members,
    down.map((member) => ({ member, since: undefined, reason: undefined })),
  );
}

test('the consequence of an outage counts the voting members', () => {
  assert.deepEqual(['u', 'uuu', 'uud', 'udd', 'uuuud', 'uudd', 'uuul'].map(consequence), [
    '1 member is up. A single failure will stop writes.',
    '3 members are up. The cluster can tolerate 1 failure.',
    '2 of 3 members are up. One more failure will stop writes.',
    '1 of 3 members is up. Quorum is lost, so writes will fail until 1 more is back.',
    '4 of 5 members are up. The cluster can tolerate 1 more failure.',
    '2 of 4 members are up. Quorum is lost, so writes will fail until 1 more is back.',
    '3 voting members are up. The cluster can tolerate 1 failure.',
  ]);
});
