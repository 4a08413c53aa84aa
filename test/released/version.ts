import { pathToFileURL } from 'node:url';
import type { Notifier } from '../../recipes/reboot-coordinator/src/webhooks/notifier.ts';
import type { Version } from '../support/versions.ts';
import { releasedCommand } from './build.ts';
import { latestRelease } from './releases.ts';

/** The libraries of the latest release, described by the types of this version. */
export interface Libraries {
  readonly backup: typeof import('@lockstep/server/backup');
  readonly client: typeof import('@lockstep/client');
  readonly config: Version['config'];
  readonly election: typeof import('@lockstep/election');
  readonly locks: typeof import('@lockstep/locks');
  readonly rebootCoordinator: Version['rebootCoordinator'];
  readonly rebootNode: typeof import('@lockstep/reboot-coordinator/node');
  readonly redis: typeof import('@lockstep/redis');
  readonly rendezvous: typeof import('@lockstep/rendezvous');
  readonly Notifier: typeof Notifier;
  readonly announceStop: Version['announceStop'];
  readonly simulateThread: Version['simulateThread'];
}

export type ReleasedVersion = Version & Libraries;

/** Returns the libraries of the latest release. The first call on a machine builds them. */
export async function releasedVersion(): Promise<ReleasedVersion> {
  const { Coordinator, FleetLock, ...libraries } = await import(
    pathToFileURL(await releasedCommand()).href
  );
  const rebootCoordinator = { ...libraries.rebootCoordinator, Coordinator, FleetLock };
  return { ...libraries, name: latestRelease, rebootCoordinator };
}
