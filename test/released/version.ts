import { pathToFileURL } from 'node:url';
import type { Version } from '../support/versions.ts';
import { commandOf } from './build.ts';
import type { Release } from './releases.ts';

/** This version has all exports of the released versions, so its types are valid for all. */
export interface Libraries {
  readonly backup: typeof import('@lockstep/server/backup');
  readonly client: typeof import('@lockstep/client');
  readonly election: typeof import('@lockstep/election');
  readonly locks: typeof import('@lockstep/locks');
  readonly queueing: typeof import('@lockstep/locks/queueing');
  readonly rebootCoordinator: typeof import('@lockstep/reboot-coordinator');
  readonly rebootNode: typeof import('@lockstep/reboot-coordinator/node');
  readonly rebootPolicy: typeof import('@lockstep/reboot-coordinator/policy');
  readonly redis: typeof import('@lockstep/redis');
  readonly rendezvous: typeof import('@lockstep/rendezvous');
}

export type ReleasedVersion = Version & Libraries & { readonly name: Release };

/** Returns the libraries of a release. The first call on a machine builds them. */
export async function versionOf(release: Release): Promise<ReleasedVersion> {
  const libraries: Libraries = await import(pathToFileURL(await commandOf(release)).href);
  return { name: release, ...libraries };
}
