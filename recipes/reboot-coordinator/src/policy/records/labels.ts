import { PolicyError } from '../policy-error.ts';

/** Host labels, such as `rack: r7`, which operators use to select hosts. */
export type Labels = Readonly<Record<string, string>>;

/** Parses `rack=r7` texts. @throws PolicyError for an invalid label or two values of one label. */
export function parseLabels(texts: readonly string[]): Labels {
  const labels = new Map<string, string>();
  for (const text of texts) {
    const [, name, value] = /^([\w./-]{1,63})=(.{1,256})$/.exec(text) ?? [];
    if (name === undefined || value === undefined) {
      throw new PolicyError(`"${text}" is not a valid label; use NAME=VALUE, such as rack=r7`);
    }
    if (labels.has(name)) throw new PolicyError(`label ${name} is specified more than once`);
    labels.set(name, value);
  }
  return Object.fromEntries(labels);
}

export function showLabels(labels: Labels): string {
  return Object.entries(labels)
    .map(([name, value]) => `${name}=${value}`)
    .join(', ');
}

/** Returns whether the host has all of these labels. */
export function hasLabels(
  { labels = {} }: { readonly labels?: Labels | undefined },
  wanted: Labels,
): boolean {
  return Object.entries(wanted).every(([name, value]) => labels[name] === value);
}
