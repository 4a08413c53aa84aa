import { readFileSync } from 'node:fs';

export interface PublishedPackage {
  readonly name: string;
  /** Ends with a slash. */
  readonly folder: URL;
  readonly programs: ReadonlyMap<string, URL>;
  /** The entry points, for example `@lockstep/client/protocol`. */
  readonly entries: readonly string[];
}

interface Manifest {
  readonly name: string;
  readonly private?: boolean;
  readonly workspaces?: readonly string[];
  readonly bin?: Readonly<Record<string, string>>;
  readonly exports?: Readonly<Record<string, unknown>>;
}

export const projectFolder = new URL('../../../', import.meta.url);

export function publishedPackages(): PublishedPackage[] {
  const { workspaces = [] } = manifestIn(projectFolder);
  return workspaces.flatMap((path) => {
    const folder = new URL(`${path}/`, projectFolder);
    const manifest = manifestIn(folder);
    if (manifest.private) return [];
    const { name, bin = {}, exports = {} } = manifest;
    const entries = Object.keys(exports).map((entry) => `${name}${entry.slice(1)}`);
    const programs = new Map(
      Object.entries(bin).map(([one, file]) => [one, new URL(file, folder)]),
    );
    return [{ name, folder, programs, entries }];
  });
}

/** Returns the entry points that a version promises: all but those named `internal`. */
export function publicEntries(): string[] {
  return publishedPackages()
    .flatMap(({ entries }) => entries)
    .filter((entry) => !entry.split('/').includes('internal'));
}

function manifestIn(folder: URL): Manifest {
  return JSON.parse(readFileSync(new URL('package.json', folder), 'utf8'));
}
