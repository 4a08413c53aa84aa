/** The result of a health check. `CheckResult` is its documented form, which a `Host` returns. */

import { respell } from '../policy/records/respell.ts';
import type { CheckResult, Rotation } from './host.ts';

export type CheckOutcome =
  { readonly isHealthy: true } | { readonly isHealthy: false; readonly why: string };

export type RotationOutcome = CheckOutcome & Pick<Rotation, 'isReturning' | 'isHeld'>;

export function outcomeOf(result: CheckResult): CheckOutcome {
  return result.isGreen ? { isHealthy: true } : { isHealthy: false, why: result.why };
}

export function documentedResult(outcome: RotationOutcome): Rotation {
  return respell(outcome, { isHealthy: 'isGreen' } as const);
}
