import { diffArrays } from 'diff';

export const lineBreak = /\r\n|\r|\n/g;

/**
 * The maximum edit distance, which limits the time a diff takes. If more lines differ, all get the
 * most frequent line break.
 */
const editsMax = 2_000;

/** Converts every line break to LF, as a text field does. */
export function normalizeLineBreaks(text: string): string {
  return text.replace(lineBreak, '\n');
}

/**
 * Returns true if an edit adds a line break to a one-line value. Without an original to compare
 * with, text with several lines of content is taken to be intentional.
 */
export function addsLineBreak(typed: string, original: string): boolean {
  const breaksIn = (text: string): number => text.match(lineBreak)?.length ?? 0;
  const isOneLine = breaksIn((original || typed).trim()) === 0;
  return isOneLine && breaksIn(typed) > breaksIn(original);
}

/**
 * Puts back the line breaks that a text field has replaced. A line of the old text keeps its own,
 * also when it was edited; a new line gets the most frequent one.
 */
export function restoreLineBreaks(typed: string, old: string): string {
  if (!old.includes('\r')) return typed;
  const breaks = old.match(lineBreak) ?? [];
  const count = (kind: string): number => breaks.filter((one) => one === kind).length;
  const [usual = '\n'] = ['\r\n', '\n', '\r'].sort((a, b) => count(b) - count(a));
  const lines = typed.split(lineBreak);
  const kept = oldLineNumbers(old.split(lineBreak), lines).map((at) =>
    at === undefined ? undefined : breaks[at],
  );
  const last = lines.length - 1;
  const endOf = (line: number): string => {
    const end = kept[line] ?? usual;
    // A CR followed by an empty line that ends in LF would read as a single CRLF, so use LF
    // instead.
    const joins =
      end === '\r' &&
      lines[line + 1] === '' &&
      line + 1 < last &&
      (kept[line + 1] ?? usual) === '\n';
    return joins ? '\n' : end;
  };
  return lines.map((text, line) => (line === last ? text : text + endOf(line))).join('');
}

/** Returns the number of the old line that each line is or replaces; undefined for a new line. */
function oldLineNumbers(old: string[], lines: string[]): (number | undefined)[] {
  const numbers: (number | undefined)[] = [];
  let nextOld = 0;
  // An edit shows as removed lines followed by added ones.
  let justRemoved: readonly number[] = [];
  const runs = diffArrays(old, lines, { maxEditLength: editsMax }) ?? [];
  for (const { value, added, removed } of runs) {
    const oldLines = added ? justRemoved : value.map(() => nextOld++);
    justRemoved = removed ? oldLines : [];
    if (!removed) for (const at of value.keys()) numbers.push(oldLines[at]);
  }
  return numbers;
}
