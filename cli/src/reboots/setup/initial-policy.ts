import type { GroupPolicy } from '@lockstep/reboot-coordinator';
import { policyDefaults } from '@lockstep/reboot-coordinator/internal/policy';

/**
 * Returns the policy that `init` gives a new group. Its period is marked as the default, but its
 * canary isn't, so that the group tests updates for other groups too.
 */
export function initialPolicy(group: string): GroupPolicy & { readonly canaryForMs: number } {
  const canaryForMs = policyDefaults.newCanaryForMs;
  return { limit: { count: 1 }, canary: group, canaryForMs, isDefaultPeriod: true };
}
