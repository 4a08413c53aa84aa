/**
 * Returns the text in backticks in the first column of the changelog's unreleased section. The
 * second column doesn't count, because a remedy names things that stay.
 */
export function announcedNames(changelog: string): string[] {
  const section = changelog.split(/^## /m).find((text) => /^.* \(unreleased\)\n/.test(text)) ?? '';
  const cells = section.match(/^\|[^|\n]*/gm) ?? [];
  return cells.flatMap((cell) => [...cell.matchAll(/`([^`]+)`/g)].map(([, name = '']) => name));
}

/** Returns the lines of the surface that are missing, although no announced name covers them. */
export function unannounced(missing: readonly string[], names: readonly string[]): string[] {
  const removedCommands = names.filter((name) => missing.includes(`verb ${name}`));
  return missing.filter(
    (fact) =>
      !names.includes(nameOf(fact)) &&
      !removedCommands.some((command) => `${fact} `.includes(` ${command} `)),
  );
}

/** Returns a line without its kind and attributes, as the changelog has to spell it. */
export function nameOf(fact: string): string {
  const [kind, ...words] = fact.split(' ');
  const [first = '', second = ''] = words;
  switch (kind) {
    case 'export':
      return second;
    case 'entry':
      return first.slice('@'.length);
    case 'error':
    case 'metric':
    case 'reboot-metric':
      return first;
    case 'operands':
      return words.slice(0, -1).join(' ');
    default:
      return words.join(' ');
  }
}
