/**
 * A required map without keys counts as empty, unless the schema ignores a section beside it whose
 * name differs by one typo. Folder schemas and `LiveDocument` share this test. Each of its limits
 * protects a healthy folder, so check any change against the table in
 * `test/simulation/settings/empty-maps.test.ts`.
 */

interface Spelling {
  readonly name: string;
  /** The name in lowercase, without separators. */
  readonly plain: string;
  readonly digits: string;
}

const nameLengthMax = 64;

/** Finds misspelled maps in one document. */
export class TypoFinder {
  /** Cached, because a parent with 10,000 sections may lack many maps. */
  readonly #sections = new Map<object, readonly Spelling[]>();

  /**
   * Returns the names of the sections that may hold the entries of a missing map.
   * @param parent the object that lacks the map.
   */
  similar(parent: object, map: string): string[] {
    if (map.length > nameLengthMax) return [];
    const sections = this.#sections.get(parent) ?? sectionsOf(parent);
    this.#sections.set(parent, sections);
    const wanted = spellingOf(map);
    return sections.filter((section) => isTypo(section, wanted)).map(({ name }) => name);
  }
}

/** Only a section can hold entries, so the string `host` is no misspelling of the map `hosts`. */
function sectionsOf(parent: object): Spelling[] {
  const hasEntries = (value: unknown): boolean =>
    typeof value === 'object' && !Array.isArray(value) && Object.keys(value ?? {}).length > 0;
  return Object.entries(parent).flatMap(([name, value]) =>
    name.length <= nameLengthMax && hasEntries(value) ? spellingOf(name) : [],
  );
}

function spellingOf(name: string): Spelling {
  return { name, plain: name.toLowerCase().replace(/[-_]/g, ''), digits: name.replace(/\D/g, '') };
}

/**
 * Allows one missing, extra or swapped letter. Replaced letters and different digits don't count,
 * because `roles` and `rules`, or `zone1` and `zone12`, are both intended.
 */
function isTypo(one: Spelling, other: Spelling): boolean {
  const extra = one.plain.length - other.plain.length;
  if (extra < 0) return isTypo(other, one);
  if (extra > 1 || one.digits !== other.digits) return false;
  const [long, short] = [one.plain, other.plain];
  let at = 0;
  while (at < short.length && long[at] === short[at]) at++;
  if (at === short.length) return true;
  if (extra === 1) return long.endsWith(short.slice(at));
  const isSwapped = long[at] === short[at + 1] && long[at + 1] === short[at];
  return isSwapped && long.endsWith(short.slice(at + 2));
}
