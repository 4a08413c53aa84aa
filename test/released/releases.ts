/** The releases whose stored data must open in this version, oldest first, and their cluster versions. */
export const clusterVersions = {
  '0.1.0-early': 3,
  '0.1.0': 4,
  '1.0.0': 5,
  '1.1.0': 6,
  '1.2.0': 6,
  '1.3.0': 7,
  '1.4.0': 7,
  '1.5.0': 7,
  '1.6.0': 7,
  '1.7.0': 7,
  '1.8.0': 7,
  '2.0.0': 7,
} as const;

export type Release = keyof typeof clusterVersions;
export const releases = Object.keys(clusterVersions) as readonly Release[];

/** The only release whose programs must work beside this version, and so the only one that the tests build. */
export const latestRelease: Release = '2.0.0';
export const latestCommit = 'fb5a4021';

/** For data that earlier releases could not write. */
export function releasesSince(first: Release): readonly Release[] {
  return releases.slice(releases.indexOf(first));
}
