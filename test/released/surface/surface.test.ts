import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shippedSources } from '../../lint/sources.ts';
// The exports are read from the build.
import '../../support/processes/built-command.ts';
import { isInnerName, readDeclarations } from './declarations.ts';
import { isPromised } from './exports.ts';
import { publicEntries } from './packages.ts';
import { releasedSurface, subjects } from './surface.ts';

/**
 * Public exports added since the last release, such as `@lockstep/locks Mutex`. Each must be
 * supported forever.
 */
const additions: readonly string[] = [
  '@lockstep/reboot-coordinator WaitReason',
  '@lockstep/reboot-coordinator/policy WaitReason',
];

const released = releasedSurface();
const kindOf = (fact: string): string => fact.slice(0, fact.indexOf(' '));

for (const { name, kinds, list } of subjects) {
  test(`${name}: this version has everything that the latest release has`, async () => {
    const present = new Set(await list());
    const missing = released.filter(
      (fact) => kinds.includes(kindOf(fact)) && isPromised(fact) && !present.has(fact),
    );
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

const exported = readDeclarations(publicEntries(), (found) =>
  [...found].flatMap(([entry, exports]) =>
    exports.map((one) => ({ name: `${entry} ${one.name}`, isInner: isInnerName(one) })),
  ),
);

test('public entry points export only released names, and the additions for users', () => {
  assert.ok(exported.length > 800, `${exported.length} exports`);
  const promised = new Set(released.flatMap((fact) => /^export (.+) \w+$/.exec(fact)?.[1] ?? []));
  const added = exported.map(({ name }) => name).filter((name) => !promised.has(name));
  const unlisted = added.filter((name) => !additions.includes(name));
  const advice = [
    'A public export is promised for ever. Export these from an entry point named "internal".',
    'If a name is made for users, add it to "additions" in this test.',
  ];
  assert.ok(unlisted.length === 0, [...advice, ...unlisted].join('\n'));
  assert.deepEqual(additions.toSorted(), added.toSorted(), 'additions that are not new exports');
});

test('the packages and the examples import inner names only from "internal"', () => {
  const inner = new Set(exported.filter(({ isInner }) => isInner).map(({ name }) => name));
  assert.ok(inner.size > 200, `${inner.size} inner names`);
  const faults = [...shippedSources()].flatMap(([file, source]) =>
    importedNames(source)
      .filter((name) => inner.has(name))
      .map((name) => `${file}: ${name}`),
  );
  assert.deepEqual(faults, []);
});

/** Returns `@lockstep/locks Mutex` for both `import { Mutex } from` and `const { Mutex } = await import()`. */
function importedNames(source: string): string[] {
  const imports = /\{([^{}]*)\}\s*(?:from |=\s*await import\(\s*)'@?(lockstep\/[^']+)'/g;
  return [...source.matchAll(imports)].flatMap(([, list = '', entry]) =>
    [...list.matchAll(/(?:^|,)\s*(?:type )?(\w+)/g)].map(([, name]) => `@${entry} ${name}`),
  );
}

function report(missing: readonly string[]): string {
  return [
    'Programs written for the latest release use these. Restore them, and keep old names as aliases.',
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
