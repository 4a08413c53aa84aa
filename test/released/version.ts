import { pathToFileURL } from 'node:url';
import type { Version } from '../support/versions.ts';
import { releasedCommand } from './build.ts';
import { latestRelease } from './releases.ts';

/** The libraries of the latest release, described by the types of this version. */
export interface Libraries {
  readonly backup: typeof import('@lockstep/server/backup');
  readonly client: typeof import('@lockstep/client');
  readonly election: typeof import('@lockstep/election');
  readonly locks: typeof import('@lockstep/locks');
  readonly rebootCoordinator: typeof import('@lockstep/reboot-coordinator');
  readonly rebootNode: typeof import('@lockstep/reboot-coordinator/node');
  readonly redis: typeof import('@lockstep/redis');
  readonly rendezvous: typeof import('@lockstep/rendezvous');
  readonly announceStop: Version['announceStop'];
  readonly simulateThread: Version['simulateThread'];
}

export type ReleasedVersion = Version & Libraries;

/** Returns the libraries of the latest release. The first call on a machine builds them. */
export async function releasedVersion(): Promise<ReleasedVersion> {
  const libraries: Libraries = await import(pathToFileURL(await releasedCommand()).href);
  // In 1.8, the client contains the configuration recipe.
  const config = libraries.client as unknown as Version['config'];
  return { name: latestRelease, config, ...libraries };
}
