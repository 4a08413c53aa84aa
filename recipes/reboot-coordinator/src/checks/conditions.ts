import type { Client } from '@lockstep/client';
import { documentedResult } from '../agent/check-outcome.ts';
import type { ConditionCheck } from '../coordinator/conditions.ts';
import { PolicyError } from '../policy/policy-error.ts';
import { type Check, parseCheck, parseStoredCheck, runChecks } from './health-checks.ts';

const timeoutMs = 10_000;

/**
 * Parses a condition of a group or the fleet: a check that is not about a single host.
 * @throws PolicyError
 */
export function parseCondition(text: string): Check {
  const check = parseCheck(text);
  if (check.kind !== 'unit' && !text.includes('{id}')) return check;
  throw new PolicyError(
    `"${text}" is specific to one host, but conditions are evaluated before a host is chosen; use --check instead`,
  );
}

/**
 * Creates a coordinator's `checkConditions` option. Commands run on the coordinator's host, without
 * its credentials.
 */
export function conditionCheck(
  client: Client,
  env: NodeJS.ProcessEnv,
  { runsStoreCommands = false }: { readonly runsStoreCommands?: boolean | undefined } = {},
): ConditionCheck {
  return async (conditions, signal) => {
    const keyCheck = async (key: string) =>
      documentedResult(
        (await client.get(key, { signal })) === undefined
          ? { isHealthy: false, why: 'the key does not exist' }
          : { isHealthy: true },
      );
    try {
      const checks = conditions.map((text) => parseStoredCheck(text, runsStoreCommands));
      for (const text of conditions) parseCondition(text);
      const result = await runChecks(checks, { env, timeoutMs, signal, keyCheck });
      return result.isHealthy ? undefined : result.why;
    } catch (error) {
      if (error instanceof PolicyError) return error.message;
      throw error;
    }
  };
}
