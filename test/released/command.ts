import { fileURLToPath } from 'node:url';

/** The commits whose programs and data must work with this version, oldest first. */
export const releases = ['f5000ef', '75970e6', 'a5d7deb'] as const;
export type Release = (typeof releases)[number];
export const latestRelease: Release = 'a5d7deb';

/** For data that earlier releases could not write. */
export function releasesSince(first: Release): readonly Release[] {
  return releases.slice(releases.indexOf(first));
}

/** Returns the `lockstep` command of a release, bundled by `build.ts`. */
export function commandOf(release: Release): string {
  return fileURLToPath(new URL(`./${release}.mjs`, import.meta.url));
}

export const releasedCommand = commandOf(latestRelease);
