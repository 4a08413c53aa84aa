/** The commits whose programs and data must work with this version, oldest first. */
export const releases = ['f5000ef', '75970e6', 'a5d7deb', '085b682', '7b56f3a'] as const;
export type Release = (typeof releases)[number];
export const latestRelease: Release = '7b56f3a';

export const earlierReleases: readonly Release[] = releases.filter((one) => one !== latestRelease);

/** For data that earlier releases could not write. */
export function releasesSince(first: Release): readonly Release[] {
  return releases.slice(releases.indexOf(first));
}
