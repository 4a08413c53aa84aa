/** The agent's steps from an approved reboot until the host goes down. */
import { pause } from '@lockstep/client';
import { durationText } from '../../policy/duration-text.ts';
import type { SlotHolder } from '../../policy/records/host-phases.ts';
import { policyDefaults } from '../../policy/records/policy-settings.ts';
import { type AgentContext, hookFactsOf } from '../context.ts';
import { obstacleFor } from '../updates/update-poller.ts';
import { giveUp } from './give-up-slot.ts';

/**
 * Extra time to wait for the host to go down. The next session resyncs with the store's clock, and
 * would repeat the reboot command if any time seemed to be left.
 */
const shutdownMarginMs = 1_000;

/**
 * How long to wait after a failed reboot command. It may have failed just because the shutdown has
 * begun, in which case the agent is stopped within this time.
 */
const failedCommandMs = 20_000;

/** Runs the reboot command, and ends the session if the command is accepted. */
export async function reboot(own: SlotHolder, context: AgentContext): Promise<void> {
  const { settings, until, store } = context;
  const { clock } = store.client;
  const { host, leaveWithinMs, onEvent } = settings;
  const { since, request } = own.phase;
  const leftMs = since + leaveWithinMs - store.clock.now();
  if (leftMs <= 0) {
    if (await waitIfGoingDown(context)) return;
    const reason = `the host did not go down within ${durationText(leaveWithinMs)} of the reboot command`;
    return giveUp(own, { cause: 'fault', reason }, context);
  }
  if (store.clock.now() > since + policyDefaults.decisionAgeMs) {
    onEvent('the reboot approval has expired; waiting in case the reboot command already ran');
    return pause(clock, leftMs, until);
  }
  // Check for obstacles one last time, but skip the load balancers: the drain has just checked
  // them, and a slow check could outlast the approval.
  const obstacle = await obstacleFor(own, context, { reboots: false });
  if (until.aborted) return;
  // Keep the slot despite an obstacle if a shutdown is under way. A previous run of the agent may
  // already have issued the reboot command.
  if (obstacle !== undefined && !(await host.isGoingDown()))
    return giveUp(own, { cause: 'objection', reason: obstacle.why }, context);
  onEvent(`rebooting: ${request.reason}`);
  const result = await host.reboot(hookFactsOf(own), until);
  if (until.aborted) return;
  if (!result.isDone) {
    const reason = `the reboot command failed: ${result.why}`;
    onEvent(`${reason}; waiting in case the host goes down anyway`);
    await pause(clock, Math.min(leftMs, failedCommandMs), until);
    if (until.aborted) return;
    if (!(await host.isGoingDown())) return giveUp(own, { cause: 'fault', reason }, context);
  }
  // Closing the session now saves waiting for it to expire after the reboot.
  await context.endSession();
  // Wait for the host to go down, but return as soon as the agent is stopped, so that the shutdown
  // is not delayed.
  await pause(clock, leftMs + shutdownMarginMs, context.stopped);
}

/**
 * Handles an overdue host that has not gone down: waits if a shutdown is scheduled, and otherwise
 * gives up the slot.
 */
export async function awaitShutdown(own: SlotHolder, context: AgentContext): Promise<void> {
  if (await waitIfGoingDown(context)) return;
  await giveUp(own, { cause: 'overdue', reason: 'the host did not go down in time' }, context);
}

/**
 * If a shutdown is scheduled, waits briefly and returns true. The host must keep its slot because
 * it will go down anyway.
 */
async function waitIfGoingDown({ settings, record }: AgentContext): Promise<boolean> {
  if (!(await settings.host.isGoingDown())) return false;
  await record.nextChange(settings.checkEveryMs);
  return true;
}
