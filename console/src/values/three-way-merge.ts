import { diffArrays } from 'diff';

/**
 * The maximum edit distance, which limits the time a diff takes. A text that differs more counts as
 * one edit.
 */
const editsMax = 2_000;

export interface MergeResult {
  readonly text: string;
  /** The lines from `theirs` that were dropped because they conflict with `mine`. */
  readonly lost: readonly string[];
  /** The number of edits in `theirs` that conflict with `mine`. */
  readonly collisions: number;
  /** The number of edits in `theirs` that the result includes. */
  readonly taken: number;
}

/** Replaces the lines of the base from `from` up to `to`. */
interface Edit {
  readonly from: number;
  readonly to: number;
  readonly lines: readonly string[];
}

/** Performs a three-way merge. In a conflict, `mine` wins. */
export function merge(base: string, mine: string, theirs: string): MergeResult {
  return mergeLines(base, mine, theirs, collide);
}

/** Like {@link merge}, but resolves conflicts over a line's comma or the order of new fields. */
export function mergeJson(base: string, mine: string, theirs: string): MergeResult {
  const plain = merge(base, mine, theirs);
  const bare = (text: string): string => text.replace(/,$/gm, '');
  const result = mergeLines(
    bare(base),
    bare(mine),
    bare(theirs),
    (a, b) => collide(a, b) && !addOtherFields(a, b),
  );
  const text = withCommas(result.text);
  const isBetter = result.collisions < plain.collisions && parsed(text) !== undefined;
  return isBetter ? { ...result, text } : plain;
}

/** Puts a comma after each line that ends a value, unless the next line closes its container. */
function withCommas(text: string): string {
  return text.replace(/(?<=[^\s{[:,])(?=\n\s*[^\s}\],])/g, ',');
}

function parsed(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    return undefined;
  }
}

/** Returns whether both edits only insert whole fields, with different names. */
function addOtherFields(a: Edit, b: Edit): boolean {
  const [one, other] = [a, b].map(({ from, to, lines }) =>
    from === to ? parsed(`{${withCommas(lines.join('\n'))}}`) : undefined,
  );
  if (!one || !other) return false;
  return !Object.keys(one).some((name) => Object.hasOwn(other, name));
}

function mergeLines(
  base: string,
  mine: string,
  theirs: string,
  conflict: (a: Edit, b: Edit) => boolean,
): MergeResult {
  const lines = base.split('\n');
  const own = editsOf(lines, mine.split('\n'));
  const other = editsOf(lines, theirs.split('\n'));
  const others = other.filter((one) => !own.some((edit) => isSame(edit, one)));
  const lost = others.filter((one) =>
    own.some((edit) => conflict(edit, one) || addSameSetting(lines, edit, one)),
  );
  const edits = [...own, ...others.filter((one) => !lost.includes(one))];
  let [result, at]: [string[], number] = [[], 0];
  for (const edit of edits.sort((a, b) => a.from - b.from || a.to - b.to)) {
    result = result.concat(lines.slice(at, edit.from), edit.lines);
    at = edit.to;
  }
  return {
    text: result.concat(lines.slice(at)).join('\n'),
    lost: lost.flatMap((edit) => edit.lines),
    collisions: lost.length,
    taken: other.length - lost.length,
  };
}

function editsOf(base: string[], changed: string[]): Edit[] {
  const runs = diffArrays(base, changed, { maxEditLength: editsMax });
  if (runs === undefined) return [{ from: 0, to: base.length, lines: changed }];
  const edits: Edit[] = [];
  let at = 0;
  for (const { value, added, removed } of runs) {
    const to = added ? at : at + value.length;
    if (added || removed) {
      const last = edits.at(-1)?.to === at ? edits.pop() : undefined;
      edits.push({ from: last?.from ?? at, to, lines: added ? value : (last?.lines ?? []) });
    }
    at = to;
  }
  // Split line-for-line replacements into one edit per line, so that adjacent settings merge
  // independently.
  return edits.flatMap((edit) =>
    edit.lines.length === edit.to - edit.from
      ? edit.lines.map((line, n) => ({ from: edit.from + n, to: edit.from + n + 1, lines: [line] }))
      : [edit],
  );
}

function isSame(a: Edit, b: Edit): boolean {
  return a.from === b.from && a.to === b.to && a.lines.join('\n') === b.lines.join('\n');
}

/**
 * Returns whether two edits overlap. Two insertions at the same position count, because their order
 * is unknown.
 */
function collide(a: Edit, b: Edit): boolean {
  return (a.from < b.to && b.from < a.to) || (a.from === b.from && a.to === b.to);
}

/**
 * Returns whether both edits add the same setting, as in `"timeout": 5` or `TIMEOUT=5`. Such edits
 * conflict even if they don't overlap.
 */
function addSameSetting(base: readonly string[], a: Edit, b: Edit): boolean {
  const [one = [], other = []] = [a, b].map(({ from, to, lines }) => {
    const replaced = new Set(namesIn(base.slice(from, to)));
    return namesIn(lines).filter((name) => !replaced.has(name));
  });
  const names = new Set(one);
  return other.some((name) => names.has(name));
}

/** Returns the names of the settings in these lines, each including its indentation. */
function namesIn(lines: readonly string[]): string[] {
  return lines.flatMap((line) => /^\s*"?[\w. -]{1,200}"?(?=[:=])/.exec(line)?.[0] ?? []);
}
