import { messageOf } from '../base/error-message.ts';
import { warnOnce } from '../options/warnings.ts';

export const noThreadAdvice = "set keepAlive: 'loop' to run without the thread";

export function warnOfNoThread(reason: unknown): void {
  warnOnce(
    'no renewal thread',
    `cannot renew leases in a worker thread (${messageOf(reason)}), so a task that blocks the event loop can ` +
      `lose its locks; ${noThreadAdvice}`,
    'LOCKSTEP_NO_RENEWAL_THREAD',
  );
}

/** Warns as well as failing the holder, because elections and jobs recover from a loss silently. */
export function warnOfFailedThread(explanation: string): void {
  warnOnce(
    'failed renewal thread',
    `a session and its locks were lost because ${explanation}`,
    'LOCKSTEP_NO_RENEWAL_THREAD',
  );
}
