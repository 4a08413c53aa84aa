import { LockstepError } from '@lockstep/client';

/**
 * The write was rejected because Redis has already seen a larger fencing token from a later holder.
 */
export class StaleTokenError extends LockstepError {
  override readonly name = 'StaleTokenError';
  readonly token: number;
  readonly last: number;
  constructor(fence: string, token: number, last: number) {
    super(
      'lease_lost',
      `token ${token} is stale: the fence ${JSON.stringify(fence)} has already seen token ${last} from a later holder, so nothing was written. ` +
        'If the store has since lost its data and its tokens have started over, stop all holders and delete ' +
        `${JSON.stringify(fence)} in Redis`,
    );
    this.token = token;
    this.last = last;
  }
}

/**
 * The keys in Redis were mirrored from a different source: another cluster, another prefix, or a
 * store that has since been restored to an older state. The mirror stops rather than overwrite
 * newer data. The error message explains how to take over the keys.
 */
export class MirrorMismatchError extends LockstepError {
  override readonly name = 'MirrorMismatchError';
  constructor(markKey: string, why: string) {
    super(
      'conflict',
      `${why}; to let this mirror take over the keys, delete ${JSON.stringify(markKey)} in Redis and restart the mirror`,
    );
  }
}
