import * as client from '@lockstep/client';
import { announceStop, simulateThread } from '@lockstep/client/internal';
import * as config from '@lockstep/config';
import * as election from '@lockstep/election';
import * as locks from '@lockstep/locks';
import * as rebootExports from '@lockstep/reboot-coordinator';
import type { TestCluster } from '@lockstep/server/testing';
import { Coordinator } from '../../recipes/reboot-coordinator/src/coordinator/coordinator.ts';
import { FleetLock } from '../../recipes/reboot-coordinator/src/fleetlock/fleet-lock.ts';

/** Fleet tests also start these two classes directly, although they are not public. */
const rebootCoordinator = { ...rebootExports, Coordinator, FleetLock };

export interface Version {
  readonly name: string;
  readonly client: typeof client;
  readonly config: typeof config;
  readonly locks: typeof locks;
  readonly election: typeof election;
  readonly rebootCoordinator: typeof rebootCoordinator;
  /** These work only on a client of the same version. */
  readonly announceStop: typeof announceStop;
  readonly simulateThread: typeof simulateThread;
}

/** The version in this checkout. */
export const present: Version = {
  name: 'present',
  client,
  config,
  locks,
  election,
  rebootCoordinator,
  announceStop,
  simulateThread,
};

/** Assigns versions in turn to processes, which are numbered from 0. */
export function versionAt(versions: readonly Version[], at: number): Version {
  return versions[at % versions.length] ?? present;
}

export function clientOf(
  cluster: TestCluster,
  version: Version,
  options: client.ClientOptions = {},
): client.Client {
  if (version === present) return cluster.client(options);
  return new version.client.Client({ ...cluster.clientOptions(), ...options });
}
