/**
 * Converts untrusted text to a single line for terminals and records: replaces control characters
 * and truncates to `max` characters.
 */
export function oneLine(text: string, max: number): string {
  const line = text.replace(/[\p{C}\p{Z}]+/gu, ' ').trim();
  const characters = Array.from(line);
  return characters.length <= max ? line : `${characters.slice(0, max - 1).join('')}…`;
}

/** Like {@link oneLine}, but keeps the end, where a program's output explains its failure. */
export function lineEnd(text: string, max: number): string {
  const characters = Array.from(oneLine(text, Number.POSITIVE_INFINITY));
  return (characters.length <= max ? characters : ['…', ...characters.slice(1 - max)]).join('');
}

/** Lists the first five names: `a, b, c, d, e and 2 more`. */
export function namesText(names: readonly string[]): string {
  const shown = oneLine(names.slice(0, 5).join(', '), 300);
  return names.length > 5 ? `${shown} and ${names.length - 5} more` : shown;
}
