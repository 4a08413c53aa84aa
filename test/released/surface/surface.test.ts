import assert from 'node:assert/strict';
import { test } from 'node:test';
// The exports are read from the build.
import '../../support/built-command.ts';
import { releasedSurface, subjects } from './surface.ts';

const released = releasedSurface();
const kindOf = (fact: string): string => fact.slice(0, fact.indexOf(' '));

for (const { name, kinds, list } of subjects) {
  test(`${name}: this version has everything that version 1.2 has`, async () => {
    const present = new Set(await list());
    const missing = released.filter((fact) => kinds.includes(kindOf(fact)) && !present.has(fact));
    assert.ok(missing.length === 0, report(missing));
  });
}

test('every line of the released surface is checked', () => {
  const known = new Set(subjects.flatMap(({ kinds }) => kinds));
  assert.deepEqual(
    released.filter((fact) => !known.has(kindOf(fact))),
    [],
  );
  assert.ok(released.length > 10_700, `${released.length} lines`);
});

function report(missing: readonly string[]): string {
  return [
    'Programs written for version 1.2 use these. Restore them, and keep old names as aliases.',
    ...withoutParts(missing).map((fact) => `missing: ${fact}`),
  ].join('\n');
}

/** Omits exports of a missing entry point, members of a missing export and flags of a missing command. */
function withoutParts(missing: readonly string[]): string[] {
  const nameOf = (fact: string): string =>
    /^export (.+) \w+$/.exec(fact)?.[1] ?? fact.slice(kindOf(fact).length + 1);
  const wholes = missing
    .filter((fact) => ['entry', 'export', 'verb'].includes(kindOf(fact)))
    .map(nameOf);
  return missing.filter((fact) => {
    const name = nameOf(fact);
    return !wholes.some((whole) => name.startsWith(`${whole} `) || name.startsWith(`${whole}.`));
  });
}
