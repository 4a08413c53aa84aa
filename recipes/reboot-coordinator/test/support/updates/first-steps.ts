/** The policy that `reboot init` writes, and the options that `reboot join` writes. */
import { initialPolicy, joinedSettings } from '../../../../../test/support/reboot-setup.ts';
import { policyDefaults } from '../../../src/policy/records/policy-settings.ts';
import type { Setup } from './server.ts';

export const group = 'web';

/** Only times differ: the three longest are a tenth as long, and repeated checks are rarer. */
const checkEveryMs = 5_000;
const shortened = (ms: number): number => ms / 10;

export const policy = {
  ...initialPolicy(group),
  canaryForMs: shortened(initialPolicy(group).canaryForMs),
  overdueAfterMs: shortened(policyDefaults.overdueAfterMs),
};

/** Returns what `lockstep reboot join TOKEN --serves URL FLAGS` sets up. */
export async function joined(flags: readonly string[]): Promise<Setup> {
  const words = ['--serves', 'http://127.0.0.1:8080/health', '--id', 'any', ...flags];
  const { host, id: _, name: __, ...options } = await joinedSettings(group, words);
  return {
    options: { ...options, checkEveryMs, verifyWithinMs: shortened(options.verifyWithinMs) },
    installs: host.install !== undefined,
    hasTrials: host.trialBoot === true,
  };
}

/** The other groups of a whole fleet, with their sizes. */
export const otherGroups = { lb: 2, workers: 1, db: 2 };

/** What the manual's recipes declare: `groups set NAME --limit 1 --canary NAME --canary-for 1h`. */
export function recipePolicy(name: string, canaryForMs = policy.canaryForMs) {
  return { limit: { count: 1 }, canary: name, canaryForMs, overdueAfterMs: policy.overdueAfterMs };
}
