/** The releases whose programs and data must work with this version, oldest first, and their commits. */
export const commits = {
  '0.1.0-early': 'f5000ef',
  '0.1.0': '75970e6',
  '1.0.0': 'a5d7deb',
  '1.1.0': '085b682',
  '1.2.0': '7b56f3a',
  '1.3.0': '19bf1c8',
  '1.4.0': '2d41321',
  '1.5.0': '265b26d',
  '1.6.0': 'e9c380b',
  '1.7.0': '91b6b9a',
} as const;

export type Release = keyof typeof commits;
export const releases = Object.keys(commits) as readonly Release[];
export const latestRelease: Release = '1.7.0';

export const earlierReleases: readonly Release[] = releases.filter((one) => one !== latestRelease);

/** CI upgrades real clusters from these, so that it covers a rise of the cluster version. `release:check --full` does the rest. */
export const upgradedInCi: readonly Release[] = ['1.2.0', latestRelease];

/** For data that earlier releases could not write. */
export function releasesSince(first: Release): readonly Release[] {
  return releases.slice(releases.indexOf(first));
}
