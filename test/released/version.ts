import { pathToFileURL } from 'node:url';
import type { Version } from '../support/versions.ts';
import { commandOf, latestRelease, type Release } from './command.ts';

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

export function librariesOf(release: Release): Promise<Libraries> {
  return import(pathToFileURL(commandOf(release)).href);
}

export async function versionOf(release: Release): Promise<Version> {
  return { name: release, ...(await librariesOf(release)) };
}

export const released: Libraries = await librariesOf(latestRelease);
