import { describeUnhealthy, type UnhealthyReason } from '@lockstep/client/internal/base';
import { RequestError } from '@lockstep/client/internal/protocol';

/** Returns true if calls may wait indefinitely on a member that is unhealthy for this reason. */
export function blocksProgress(reason: string | undefined): boolean {
  return reason !== undefined && !['corrupt', 'disk_full', 'files_missing'].includes(reason);
}

/**
 * Returns true if a quorum must not depend on a member that is unhealthy for this reason. A member
 * that is connected to the leader gets over `no_leader` and `no_data` by itself.
 */
export function blocksReplication(reason: string | undefined): boolean {
  return reason !== undefined && !['corrupt', 'no_leader', 'no_data'].includes(reason);
}

/**
 * Returns the error for a request to an unhealthy member. Its code is `no_leader`, which makes
 * every client retry or fail over.
 */
export function unavailableError(reason: UnhealthyReason): RequestError {
  const detail = reason === 'no_leader' ? '' : `; ${describeUnhealthy(reason)}`;
  return new RequestError('no_leader', `etcdserver: no leader${detail}`);
}

/**
 * Returns the error for a write to a cluster whose voters have all lost their files. Its code is
 * also `no_leader`, so that lock waiters and standbys keep trying until the files are back.
 */
export function filesMissingError(): RequestError {
  return new RequestError(
    'no_leader',
    'etcdserver: no leader; writes are rejected because the data directory was ' +
      'deleted or moved, and a restart would lose them. Move it back or, if it is gone, run ' +
      '"lockstep snapshot save FILE" before the member stops, and restore that backup',
  );
}
