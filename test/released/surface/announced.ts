/**
 * Returns the text in backticks in the first column of the changelog's sections since a release.
 * The other columns don't count, because a remedy names things that stay.
 */
export function announcedNames(changelog: string, release: string): string[] {
  const [newer = ''] = changelog.split(`\n## ${release}\n`);
  const cells = newer.match(/^\|[^|\n]*/gm) ?? [];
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
