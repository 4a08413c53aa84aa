import { recordsSuffix } from '@lockstep/locks/internal';

/**
 * Returns the prefix of the claims of tasks that have lost their lease and still work. No leader
 * starts a run beside a claim; leaders before version 1.3 ignore it. The prefix lies below the
 * records of the candidates, which every role for a job permits.
 */
export function claimsPrefixOf(name: string): string {
  return `${name}${recordsSuffix}/claims/`;
}
