import { diffArrays } from 'diff';

/** Bounds the time of a comparison. A text that differs more counts as one change. */
const editsMax = 2_000;

export interface Merged {
  readonly text: string;
  /** The lines of the other text that are left out, because both texts have changed the same place. */
  readonly lost: readonly string[];
  /** The number of those places. */
  readonly collisions: number;
  /** The number of the other text's changes that the result has. */
  readonly taken: number;
}

/** Replaces the lines of the base from `from` up to `to`. */
interface Edit {
  readonly from: number;
  readonly to: number;
  readonly lines: readonly string[];
}

/** Performs a three-way merge. In a conflict, `mine` wins. */
export function merge(base: string, mine: string, theirs: string): Merged {
  const lines = base.split('\n');
  const own = editsOf(lines, mine.split('\n'));
  const other = editsOf(lines, theirs.split('\n'));
  const others = other.filter((one) => !own.some((edit) => isSame(edit, one)));
  const lost = others.filter((one) =>
    own.some((edit) => collide(edit, one) || addSameName(lines, edit, one)),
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
  // Adjacent settings that were replaced line for line count as separate changes.
  return edits.flatMap((edit) =>
    edit.lines.length === edit.to - edit.from
      ? edit.lines.map((line, n) => ({ from: edit.from + n, to: edit.from + n + 1, lines: [line] }))
      : [edit],
  );
}

function isSame(a: Edit, b: Edit): boolean {
  return a.from === b.from && a.to === b.to && a.lines.join('\n') === b.lines.join('\n');
}

/** Two insertions at one place collide, because their order is unknown. */
function collide(a: Edit, b: Edit): boolean {
  return (a.from < b.to && b.from < a.to) || (a.from === b.from && a.to === b.to);
}

/** Two edits also collide in different places if both add the same setting, as in `"timeout": 5` or `TIMEOUT=5`. */
function addSameName(base: readonly string[], a: Edit, b: Edit): boolean {
  const [one = [], other = []] = [a, b].map(({ from, to, lines }) => {
    const replaced = new Set(namesIn(base.slice(from, to)));
    return namesIn(lines).filter((name) => !replaced.has(name));
  });
  const names = new Set(one);
  return other.some((name) => names.has(name));
}

/** The indentation is part of a name. */
function namesIn(lines: readonly string[]): string[] {
  return lines.flatMap((line) => /^\s*"?[\w. -]{1,200}"?(?=[:=])/.exec(line)?.[0] ?? []);
}
