/** The commits whose programs and data must work with this version, oldest first. */
export const releases = [
  'f5000ef',
  '75970e6',
  'a5d7deb',
  '085b682',
  '7b56f3a',
  '19bf1c8',
  '2d41321',
] as const;
export type Release = (typeof releases)[number];
export const latestRelease: Release = '2d41321';

export const earlierReleases: readonly Release[] = releases.filter((one) => one !== latestRelease);

/** CI upgrades real clusters from these, so that it covers a rise of the cluster version. `release:check --full` does the rest. */
export const upgradedInCi: readonly Release[] = ['7b56f3a', latestRelease];

/** For data that earlier releases could not write. */
export function releasesSince(first: Release): readonly Release[] {
  return releases.slice(releases.indexOf(first));
}
