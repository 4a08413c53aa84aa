/** What a slot is for: a reboot, an installation or a run. Their drains are otherwise the same. */

import { compare } from '@lockstep/client';
import { isRun, type Request, type SlotHolder } from '../../policy/records/host-phases.ts';
import { withdrawRun, yieldToRun } from '../../policy/steps/runs.ts';
import { markInstalling, markRebooting } from '../../policy/steps/slot-transitions.ts';
import type { AgentContext } from '../context.ts';
import { asSubmitted } from '../runs/local-runs.ts';
import { startRun, whyRunCanceled } from '../runs/run-command.ts';
import {
  ifVersionAllowed,
  syncBlockedUpdates,
  wouldBootBlocked,
} from '../updates/blocked-updates.ts';
import { manualRebootOf, whyRequestCanceled } from '../updates/manual-reboot.ts';
import { obstacleFor, recordPatchIssue } from '../updates/update-poller.ts';
import { advance } from './advance-phase.ts';
import { pendingUpdates } from './install-updates.ts';
import { yieldIfNeedless } from './needless-reboot.ts';

export interface SlotWork {
  /** Returns true if the drain must not begin yet, or the slot has been given back. */
  postpone(own: SlotHolder, context: AgentContext): Promise<boolean>;
  /** Returns any reason to cancel that the agent can find without the coordinator. */
  objection(own: SlotHolder, context: AgentContext): Promise<string | undefined>;
  /** Returns what the drained host would boot or install now, for the coordinator's recheck. */
  refresh(context: AgentContext): Promise<Pick<Request, 'target' | 'targetFault' | 'packages'>>;
  /**
   * Records that the work is about to start. Returns false if it has been ruled out since the
   * recheck, for example by a pause. Rejects if the store is unreachable.
   */
  start(own: SlotHolder, context: AgentContext): Promise<boolean>;
}

/** A slot that has installed its packages continues as a reboot. */
export function workOf({ phase }: SlotHolder): SlotWork {
  if (isRun(phase)) return run;
  return phase.request.packages === undefined ? reboot : installation;
}

const run: SlotWork = {
  async postpone(own, context) {
    if ((await whyRunCanceled(own, context)) === undefined) return false;
    await advance(own, context, withdrawRun);
    return true;
  },
  objection: whyRunCanceled,
  refresh: async () => ({}),
  start: startRun,
};

const installation: SlotWork = {
  postpone: postponeUpdate,
  objection: objectionToUpdate,
  refresh: async (context) => ({ packages: (await pendingUpdates(context, true)).packages }),
  start: (own, context) => startUpdate(own, context, markInstalling),
};

const reboot: SlotWork = {
  postpone: async (own, context) =>
    (await postponeUpdate(own, context)) || yieldIfNeedless(own, context),
  async objection(own, context) {
    // A reboot would kill the waiting caller, so the host would miss its deploy.
    if ((await context.settings.host.runs.list()).length > 0)
      return 'a run is waiting on this host';
    const blocked = await syncBlockedUpdates(context);
    if (blocked.kernel !== undefined && (await wouldBootBlocked(blocked, context)))
      return `the package of kernel ${blocked.kernel.version} is blocked`;
    return objectionToUpdate(own, context);
  },
  refresh: ({ settings, until }) => settings.host.nextVersion(until),
  start: (own, context) => startUpdate(own, context, markRebooting),
};

async function postponeUpdate(own: SlotHolder, context: AgentContext): Promise<boolean> {
  return (await deferToRuns(own, context)) || waitForObstacle(own, context);
}

/** Returns true if a run goes first, or has yet to report its outcome to its caller. */
async function deferToRuns(own: SlotHolder, context: AgentContext): Promise<boolean> {
  const { settings, record } = context;
  const [run] = await settings.host.runs.list();
  if (run === undefined) return false;
  if (run.stage !== 'waiting') await record.nextChange(settings.checkEveryMs);
  else
    await advance(own, context, (host, at) =>
      yieldToRun(host, own.phase.slot.id, asSubmitted(run, at), at),
    );
  return true;
}

/**
 * Waits briefly and returns true if the host can't reboot yet. An installation may have begun since
 * the last poll, and most of them end before the slot expires.
 */
async function waitForObstacle(own: SlotHolder, context: AgentContext): Promise<boolean> {
  const obstacle = await obstacleFor(own, context);
  if (context.until.aborted) return true;
  if (obstacle !== undefined || own.patchIssue !== undefined)
    await recordPatchIssue(obstacle, context);
  if (obstacle !== undefined) await context.record.nextChange(context.settings.checkEveryMs);
  return obstacle !== undefined;
}

async function objectionToUpdate(
  own: SlotHolder,
  context: AgentContext,
): Promise<string | undefined> {
  return (
    (await whyRequestCanceled(own, context)) ??
    (await obstacleFor(own, context))?.why ??
    whyMustGoLast(own, context)
  );
}

/**
 * Returns a reason to wait if, since getting its slot, the host has become the one that must reboot
 * last. Manual reboots are exempt.
 */
async function whyMustGoLast(
  { id, phase }: SlotHolder,
  context: AgentContext,
): Promise<string | undefined> {
  const { settings, until } = context;
  if (phase.request.isLast === true || !(await settings.host.isLast(until))) return undefined;
  return (await manualRebootOf(id, context)) === undefined
    ? 'it now has to reboot last'
    : undefined;
}

async function startUpdate(
  own: SlotHolder,
  context: AgentContext,
  mark: typeof markRebooting,
): Promise<boolean> {
  const { keys } = context.store;
  const { request, slot } = own.phase;
  const notPaused = keys.pausesAndHalt(own.group, own.id).map((key) => compare.missing(key));
  if (request.target !== undefined) notPaused.push(await ifVersionAllowed(request.target, context));
  const manualReboot = request.origin === 'operator' ? [compare.exists(keys.now(own.id))] : [];
  return advance(own, context, (host, at) => mark(host, slot.id, at), [
    ...notPaused,
    ...manualReboot,
  ]);
}
