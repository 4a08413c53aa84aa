import type { HostProblem } from '@lockstep/reboot-coordinator/internal/policy';

/**
 * The card titles for minor host problems, in singular and plural. Each follows "Host web-1" or "4
 * hosts".
 */
export const minorTitles: Partial<
  Record<HostProblem['kind'], readonly [one: string, several: string]>
> = {
  absent: ['is not connected', 'are not connected'],
  unhealthy: ['is down', 'are down'],
  'stuck-canary': ['cannot complete its canary period', 'cannot complete their canary period'],
  'cannot-tell': [
    'cannot tell whether it needs a reboot',
    'cannot tell whether they need a reboot',
  ],
  outdated: ['is not patched', 'are not patched'],
  'no-balancer': ['cannot be drained', 'cannot be drained'],
  'gave-back': ['returned its slot', 'returned their slots'],
  'long-wait': ['has been waiting too long', 'have been waiting too long'],
  silent: ['has gone silent', 'have gone silent'],
};

/** Returns what follows "Host web-1" in the title of a card about a minor problem. */
export function minorTitleOf(kind: HostProblem['kind']): string {
  return minorTitles[kind]?.[0] ?? 'needs attention';
}

/** The CLI's remedy for an agent that is not connected, without its command. */
export const absenceRemedy = 'Start the agent, or remove the host if it is gone.';
