import * as client from '@lockstep/client';
import * as locks from '@lockstep/locks';
import { comparedLibraries } from '../compared-release.ts';
import type { LockClient, LockClientOptions } from './lock-client.ts';

interface Libraries {
  readonly client: typeof client;
  readonly locks: typeof locks;
}

export async function openReleasedLocks(options: LockClientOptions): Promise<LockClient> {
  return openLockstepLocks(options, await comparedLibraries());
}

/** Uses the client library as an application does: one session, and a mutex for each name. */
export async function openLockstepLocks(
  options: LockClientOptions,
  libraries: Libraries = { client, locks },
): Promise<LockClient> {
  const { endpoint, ttl } = options;
  const { Client, Session } = libraries.client;
  const { Mutex } = libraries.locks;
  const connection = new Client({
    endpoints: `${endpoint.host}:${endpoint.port}`,
    learnEndpoints: false,
  });
  const session = await Session.open(connection, { ttl });
  const mutexes = new Map<string, locks.Mutex>();
  return {
    changesPerCycle: 2,
    acquire(name) {
      let mutex = mutexes.get(name);
      if (mutex === undefined) {
        mutex = new Mutex(session, name);
        mutexes.set(name, mutex);
      }
      return mutex.acquire();
    },
    close: () => connection.close({ drainMs: 0 }),
  };
}
