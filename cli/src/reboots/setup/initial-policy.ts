import type { GroupPolicy } from '@lockstep/reboot-coordinator';

/** Returns the policy that `init` gives a new group. */
export function initialPolicy(group: string): GroupPolicy & { readonly canaryForMs: number } {
  return { limit: { count: 1 }, canary: group, canaryForMs: 3_600_000 };
}
