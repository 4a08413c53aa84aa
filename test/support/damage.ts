/** The ways in which a mistake, a bug or a later version can damage a stored record. */
import * as fc from 'fast-check';

const junk = [
  null,
  true,
  -1,
  0.5,
  1e300,
  8.7e15,
  '',
  'x',
  '\ud800',
  'constructor',
  [],
  [null],
  {},
  { toString: 1 },
];
const wholes = ['', '{', 'null', '[]', '{}', '7', '"x"', Uint8Array.of(0xff, 0xfe)];

/** `which` selects a record, and `apply` returns its damaged value. */
export const damage = fc
  .record({
    which: fc.noBias(fc.nat(9_999)),
    where: fc.noBias(fc.nat(9_999)),
    what: fc.noBias(fc.nat(9_999)),
  })
  .map(({ which, where, what }) => ({
    which,
    apply(text: string): string | Uint8Array {
      const value = parsed(text);
      const places = placesIn(value);
      const [parent, name] = places[where % (places.length + 2)] ?? [];
      if (parent === undefined) return wholes[what % wholes.length];
      // The last choice removes the field.
      parent[name] = junk[what % (junk.length + 1)];
      return JSON.stringify(value);
    },
    [fc.toStringMethod]: () => `damage ${which} ${where} ${what}`,
  }));

/** The options of a property test: seeded, unless the release check asks for new seeds. */
export function runs(numRuns: number) {
  return { seed: Number(process.env.LOCKSTEP_FUZZ_SEED ?? 1), numRuns, endOnFailure: true };
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function placesIn(value: unknown) {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, inner]) => [[value, name], ...placesIn(inner)]);
}
