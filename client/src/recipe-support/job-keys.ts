import type { WireBytes } from '@lockstep/client/protocol';

/** Returns the job's name if this could be a job's record or pause key. */
export function jobOfKey(key: WireBytes): string | undefined {
  return typeof key === 'string'
    ? /^(.+)\.(?:last-run|job-pause|once\/runs)$/s.exec(key)?.[1]
    : undefined;
}
