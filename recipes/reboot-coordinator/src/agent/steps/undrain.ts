import { pause } from '@lockstep/client';
import {
  type HealthFailure,
  healthFailureOf,
  holdsSlot,
  type RegisteredHost,
} from '../../policy/records/host-phases.ts';
import { recordUpdateCheck } from '../../policy/steps/health.ts';
import { type AgentContext, hookFactsOf } from '../context.ts';
import { HealthThrottle } from '../health-write-throttle.ts';
import { isCommandRunning } from '../runs/local-runs.ts';
import { failingMsMax } from './verification-deadline.ts';

/**
 * The outcome of an undrain. With `notReady`, the host itself is at fault. With `refused`, the
 * cause may lie elsewhere, such as an unreachable load balancer.
 */
export type UndrainResult =
  | { readonly isDone: true }
  | { readonly isDone: false; readonly cause: 'notReady' | 'refused'; readonly why: string };

/**
 * Undrains the host when it is ready, so that no request reaches a service that is still starting.
 */
export async function undrainWhenReady(
  own: RegisteredHost,
  context: AgentContext,
): Promise<UndrainResult> {
  const { settings, until, store } = context;
  const { host, checkEveryMs, onEvent } = settings;
  const { clock } = store.client;
  while (!until.aborted && (await isCommandRunning(host.runs)))
    await pause(clock, checkEveryMs, until);
  const startedAt = clock.now();
  // Record readiness failures only while the host holds a slot. At other times, the same fields
  // hold the health monitor's results.
  const recordResult = (found: HealthFailure | undefined): Promise<unknown> =>
    context.record.change((now) =>
      holdsSlot(now.phase) ? recordUpdateCheck(now, found, store.clock.now()) : undefined,
    );
  const throttle = new HealthThrottle(undefined, clock);
  for (;;) {
    const found = await host.isReady(until);
    if (until.aborted) return { isDone: false, cause: 'notReady', why: 'aborted' };
    if (found.isHealthy) break;
    const why = `not ready: ${found.why}`;
    if (clock.now() >= startedAt + (await failingMsMax(own, context)))
      return { isDone: false, cause: 'notReady', why };
    if (throttle.changeTo({ cause: 'check', why })) {
      onEvent(`waiting to undrain because the host is ${why}`);
      await recordResult({ cause: 'check', why });
    }
    await pause(clock, checkEveryMs, until);
  }
  if (throttle.changeTo(undefined)) await recordResult(healthFailureOf(own.health));
  const result = await host.undrain(hookFactsOf(own), until);
  return result.isDone ? result : { ...result, cause: 'refused' };
}
