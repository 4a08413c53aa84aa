import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { thisBuild } from '../../core/cluster/cluster-version.ts';
import { membershipOf } from '../../core/raft/membership.ts';
import { highestCommonVersion } from './cluster-upgrade.ts';

describe('the highest cluster version for all members', () => {
  const membership = membershipOf(['1', '2', '3'], ['4']);
  const build = { ...thisBuild, versions: { lowest: 1, highest: 3 } };
  const others = (highest: Readonly<Record<string, number>>) =>
    Object.entries(highest).map(([memberId, most]) => ({
      other: { memberId, versions: { lowest: 1, highest: most } },
    }));
  const decided = (highest: Readonly<Record<string, number>>, of = membership) =>
    highestCommonVersion({ id: '1', membership: of }, build, others(highest));

  test('is the lowest of the versions that the members support', () => {
    assert.equal(decided({ 2: 3, 3: 3, 4: 3 }), 3);
    assert.equal(decided({ 2: 2, 3: 3, 4: 3 }), 2);
    assert.equal(decided({ 2: 9, 3: 9, 4: 9 }), 3, 'limited by this member');
  });

  test('includes learners', () => {
    assert.equal(decided({ 2: 3, 3: 3, 4: 1 }), 1);
  });

  test('is undefined while a member has not reported its versions', () => {
    assert.equal(decided({ 2: 3, 3: 3 }), undefined);
    assert.equal(decided({ 3: 3, 4: 3 }), undefined);
  });

  test('includes the outgoing voters of a joint configuration', () => {
    const joint = { ...membershipOf(['1', '2']), outgoing: ['1', '5'] };
    assert.equal(decided({ 2: 3 }, joint), undefined);
    assert.equal(decided({ 2: 3, 5: 1 }, joint), 1);
  });

  test('ignores linked processes that are not members', () => {
    assert.equal(decided({ 8: 1 }, membershipOf(['1'])), 3);
  });
});
