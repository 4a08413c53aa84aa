/** The steps of a host that may reboot, until it goes down. */
import { pause } from '@lockstep/client';
import { durationText } from '../policy/duration-text.ts';
import type { Holder } from '../policy/records/phases.ts';
import { policyDefaults } from '../policy/records/settings.ts';
import { type AgentContext, factsOf } from './context.ts';
import { giveUp } from './give-up.ts';
import { obstacleFor } from './request-updates.ts';

/** The next session reads the time of the store anew, and must not find time left to repeat the reboot command. */
const leaveMarginMs = 1_000;

/** A command can report an error because the shutdown has begun. The agent is then stopped within this time. */
const failedCommandMs = 20_000;

/** Runs the reboot command, and ends the session if the command is accepted. */
export async function reboot(own: Holder, context: AgentContext): Promise<void> {
  const { settings, until, store } = context;
  const { clock } = store.client;
  const { host, leaveWithinMs, onEvent } = settings;
  const { since, request } = own.phase;
  const leftMs = since + leaveWithinMs - store.clock.now();
  if (leftMs <= 0) {
    if (await awaitsShutdown(context)) return;
    const reason = `the host did not go down within ${durationText(leaveWithinMs)} of the reboot command`;
    return giveUp(own, { cause: 'fault', reason }, context);
  }
  if (store.clock.now() > since + policyDefaults.decisionAgeMs) {
    onEvent('the reboot approval has expired; waiting in case the reboot command already ran');
    return pause(clock, leftMs, until);
  }
  // The drain has just looked at the balancers, and a slow look would let the permission grow old.
  const obstacle = await obstacleFor(own, context, false);
  if (until.aborted) return;
  // An earlier run of the agent may have given the command already.
  if (obstacle !== undefined && !(await host.isGoingDown()))
    return giveUp(own, { cause: 'objection', reason: obstacle.why }, context);
  onEvent(`rebooting: ${request.reason}`);
  const ordered = await host.reboot(factsOf(own), until);
  if (until.aborted) return;
  if (!ordered.isDone) {
    const reason = `the reboot command failed: ${ordered.why}`;
    onEvent(`${reason}; waiting in case the host goes down anyway`);
    await pause(clock, Math.min(leftMs, failedCommandMs), until);
    if (until.aborted) return;
    if (!(await host.isGoingDown())) return giveUp(own, { cause: 'fault', reason }, context);
  }
  // Without its session, the agent does not have to wait for the expiry after the reboot.
  await context.endSession();
  // Return as soon as the shutdown stops this service, so that the shutdown is not delayed.
  await pause(clock, leftMs + leaveMarginMs, context.stopped);
}

/** The step of an overdue host that has not gone down. */
export async function awaitShutdown(own: Holder, context: AgentContext): Promise<void> {
  if (await awaitsShutdown(context)) return;
  await giveUp(own, { cause: 'overdue', reason: 'the host did not go down in time' }, context);
}

/** Returns true, after a pause, while a shutdown is scheduled: without its slot, the host would go down all the same. */
async function awaitsShutdown({ settings, record }: AgentContext): Promise<boolean> {
  if (!(await settings.host.isGoingDown())) return false;
  await record.nextChange(settings.checkEveryMs);
  return true;
}
