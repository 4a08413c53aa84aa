import assert from 'node:assert/strict';
import { test } from 'node:test';
import { read } from '../../lint/sources.ts';
// The exports are read from the build.
import '../../support/processes/built-command.ts';
import { latestRelease } from '../releases.ts';
import { announcedNames, nameOf, unannounced } from './announced.ts';
import { exportFacts } from './exports.ts';
import { releasedSurface, subjects } from './surface.ts';

/** Public exports added since the latest release, such as `export @lockstep/locks Mutex value`. */
const additions: readonly string[] = [];

const released = releasedSurface();
const announced = announcedNames(read('docs/changelog.md'), latestRelease);
const kindOf = (fact: string): string => fact.slice(0, fact.indexOf(' '));

for (const { name, kinds, list } of subjects) {
  test(`${name}: whatever the latest release documents is present, or in the changelog`, async () => {
    const present = new Set(await list());
    const missing = released.filter((fact) => kinds.includes(kindOf(fact)) && !present.has(fact));
    const lines = unannounced(missing, announced).map((fact) => `${fact}: \`${nameOf(fact)}\``);
    const advice = 'Restore these, or name them in the first column of a row in docs/changelog.md:';
    assert.ok(lines.length === 0, [advice, ...lines].join('\n'));
  });
}

test('every line of the released surface is checked', () => {
  const known = new Set(subjects.flatMap(({ kinds }) => kinds));
  assert.deepEqual(new Set(released.map(kindOf)), known);
  assert.ok(released.length > 2_500, `${released.length} lines`);
});

test('the packages export nothing new, except the additions for users', () => {
  const added = exportFacts().filter((fact) => !released.includes(fact));
  const advice = [
    'Export these from an entry point named "internal".',
    'If a name is meant for users, add its line to "additions" in this test.',
  ];
  assert.deepEqual(added.toSorted(), additions.toSorted(), [...advice, ...added].join('\n'));
});

test('only the first column of a newer section announces a break', () => {
  const changelog = [
    '## 3.0 (unreleased)',
    'This is about `Client`.',
    '| `Lock.key`, `Space`, `lockstep put --lease` and `lockstep role` are gone. | Use `Mutex`. |',
    '| `lockstep get` prints less. | |',
    '## 2.0.0',
    '| `Watch` has changed. | |',
  ].join('\n');
  const covered = [
    'export @lockstep/client Space value',
    'flag lockstep put --lease',
    'verb lockstep role',
    'flag lockstep role add --json',
  ];
  const others = [
    ...['Client', 'Lock', 'Mutex', 'Watch'].map((name) => `export @lockstep/client ${name} value`),
    'flag lockstep get --lease',
    'verb lockstep roles',
  ];
  assert.deepEqual(
    unannounced([...covered, ...others], announcedNames(changelog, '2.0.0')),
    others,
  );
});
