import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TypoFinder } from './typo-finder.ts';

const entries = { a: true };
const find = (parent, map) => new TypoFinder().similar(parent, map)[0];

for (const [what, isTypo, pairs] of [
  ['a missing or extra letter', true, ['blocked locked', 'blocked bloked', 'blocked blocke']],
  ['two swapped letters', true, ['blocked lbocked', 'blocked blokced', 'db bd']],
  ['another case or separator', true, ['blockedIps blocked_ips', 'blockedIps Blocked-IP']],
  ['a replaced letter', false, ['roles rules', 'routes router', 'zone-a zone-b']],
  ['other digits', false, ['zone1 zone12', 'zone12 zone21', 'zone zone2']],
  ['two mistakes', false, ['blocked block', 'blocked blokce', 'blocked lbockde', 'abc cba']],
]) {
  test(`${what} is ${isTypo ? 'a' : 'no'} typo`, () => {
    for (const names of pairs.map((pair) => pair.split(' ')))
      for (const [map, other] of [names, names.toReversed()])
        assert.equal(find({ [other]: entries }, map), isTypo ? other : undefined, `${names}`);
  });
}

test('only a section with entries can be a misspelled map', () => {
  for (const host of ['x', 1, null, ['x'], {}]) assert.equal(find({ host }, 'hosts'), undefined);
  const parent = { host: entries, hots: entries };
  assert.deepEqual(new TypoFinder().similar(parent, 'hosts'), ['host', 'hots']);
});
