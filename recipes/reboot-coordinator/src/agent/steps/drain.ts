/** The agent's steps from getting a slot until it is cleared to install or reboot. */

import { LinkedController } from '@lockstep/client/internal';
import { durationText } from '../../policy/duration-text.ts';
import {
  isOutOfServiceRun,
  type RegisteredHost,
  type SlotHolder,
  slotOf,
} from '../../policy/records/host-phases.ts';
import type { OperatorRequest, Recheck } from '../../policy/records/record-types.ts';
import { manualReason } from '../../policy/records/stored-host.ts';
import { expireUnusedSlot } from '../../policy/steps/slot-deadlines.ts';
import { markDrained, markDraining, withWait } from '../../policy/steps/slot-transitions.ts';
import { memberFaultOf } from '../../store/member-health.ts';
import { type AgentContext, checksOf, hookFactsOf, syncPolicy } from '../context.ts';
import type { HookResult, OnWait } from '../host.ts';
import { syncBlockedUpdates, wouldBootBlocked } from '../updates/blocked-updates.ts';
import { manualRebootOf } from '../updates/manual-reboot.ts';
import { advance, isAtSameStep } from './advance-phase.ts';
import { checkBeforeDrain, checkLastServer, watchLastServer } from './backend-capacity.ts';
import { Cancellation, notPermitted } from './cancellation.ts';
import { type GiveUpReason, giveUp, yieldSlot } from './give-up-slot.ts';
import { workOf } from './slot-work.ts';

/**
 * How long a drained host waits for the recheck: long enough to elect a coordinator, check its
 * conditions and have other hosts rerun their checks.
 */
const recheckMsMax = 2 * 60_000;

type Objection = Pick<Recheck, 'whyNot' | 'suspects'>;

/**
 * Records the running services and the backends that use the host, then enters the `draining`
 * phase.
 */
export async function begin(own: SlotHolder, context: AgentContext): Promise<void> {
  const { store, settings, until } = context;
  const { id: slotId, startBy } = own.phase.slot;
  // Give up a slot that wasn't used in time. The coordinator does this too, but not while its clock
  // is wrong.
  if (store.clock.now() > startBy) {
    await advance(own, context, expireUnusedSlot);
    return;
  }
  if (await workOf(own).postpone(own, context)) return;
  const services = await settings.host.services(until);
  const { report, fault, shortage } = await checkBeforeDrain(own, context);
  if (until.aborted) return;
  if (fault !== undefined && !isOutOfServiceRun(own.phase))
    return giveUp(own, { cause: 'fault', reason: fault }, context);
  if (shortage !== undefined) return yieldSlot(own, shortage, report, context);
  if ('fault' in services) {
    const reason = `cannot determine which services are running: ${services.fault}`;
    return giveUp(own, { cause: 'fault', reason }, context);
  }
  settings.onEvent(`slot ${slotId} granted; draining`);
  // Look for a manual reboot request, because the slot may have been granted before the agent's
  // poll saw it.
  const manual = await manualRebootOf(own.id, context);
  const isBlocked = manual && (await wouldBootBlocked(await syncBlockedUpdates(context), context));
  const manualReboot = isBlocked ? undefined : manual;
  // Include the services from before the previous update: if it broke one, that service must be
  // running again after this update.
  const names = [...new Set([...services.names, ...(own.services ?? [])])];
  await advance(own, context, (host, at) =>
    markDraining(
      manualReboot === undefined ? host : withoutPackages(host, manualReboot),
      slotId,
      at,
      names,
      report,
    ),
  );
}

/** Turns a request to install packages into a manual reboot request, which installs nothing. */
function withoutPackages(host: RegisteredHost, manualReboot: OperatorRequest): RegisteredHost {
  const { phase } = host;
  if (phase.kind !== 'granted' || phase.request.packages === undefined) return host;
  const request = {
    ...phase.request,
    packages: undefined,
    origin: 'operator',
    reason: manualReason(manualReboot),
  } as const;
  return { ...host, phase: { ...phase, request } };
}

/** Drains the host and requests the recheck. A restarted agent repeats the drain. */
export async function drain(own: SlotHolder, context: AgentContext): Promise<void> {
  const { until, record } = context;
  const cancellation = new Cancellation(own, context);
  const giveUpReason = await drainAndRecheck(own, cancellation, context);
  if (until.aborted) return;
  if (giveUpReason === undefined) cancellation.disarm();
  else cancellation.abort();
  if (giveUpReason === undefined && (await workOf(own).start(own, context))) return;
  if (!isAtSameStep(own, await record.read(), context)) return;
  const causes =
    'it was paused or blocked, its request was canceled, the window closed, or the approval expired';
  const reason = `after draining, ${notPermitted}: ${causes}`;
  await giveUp(own, giveUpReason ?? { cause: 'objection', reason }, context);
}

/** Returns why the host gives up its slot; undefined if it is drained and may reboot. */
async function drainAndRecheck(
  own: SlotHolder,
  cancellation: Cancellation,
  context: AgentContext,
): Promise<GiveUpReason | undefined> {
  const { until } = context;
  const before =
    (await workOf(own).objection(own, context)) ?? (await whyBackendNeedsHost(own, context));
  if (before !== undefined) return { cause: 'objection', reason: before };
  const result = await cancellation.during(drainWatchingBackends(own, cancellation, context));
  if (until.aborted) return undefined;
  if (cancellation.why !== undefined) return { cause: 'objection', reason: cancellation.why };
  if (!result.isDone) {
    const reason = `draining failed: ${result.why}`;
    if (!isOutOfServiceRun(own.phase)) return { cause: 'fault', reason };
    context.settings.onEvent(reason);
  }
  const { whyNot: reason, suspects } = await recheck(own, context);
  if (reason !== undefined) return { cause: 'objection', reason, suspects };
  const shortage = await whyBackendNeedsHost(own, context);
  return shortage === undefined ? undefined : { cause: 'objection', reason: shortage };
}

async function whyBackendNeedsHost(
  own: SlotHolder,
  context: AgentContext,
): Promise<string | undefined> {
  const { fault, shortage = fault } = await checkLastServer(own, context, context.until);
  return shortage;
}

/** Drains the host, and cancels the drain if the last other server of a backend fails. */
async function drainWatchingBackends(
  own: SlotHolder,
  cancellation: Cancellation,
  context: AgentContext,
): Promise<HookResult> {
  const onWait = waitReporter(own, context);
  const ended = new LinkedController(cancellation.signal);
  const watching = watchLastServer(own, context, ended.signal).then((shortage) => {
    if (shortage !== undefined) cancellation.abort(shortage);
  });
  try {
    return await context.settings.host.drain(
      hookFactsOf(own),
      context.until,
      onWait,
      cancellation.signal,
    );
  } finally {
    ended.abort();
    await watching;
  }
}

/**
 * Returns the callback that records what the drain is waiting for. The coordinator may cancel a
 * waiting drain.
 */
function waitReporter(own: SlotHolder, context: AgentContext): OnWait {
  const { store, settings } = context;
  const recordWait: OnWait = async (wait) => {
    const shown = wait && {
      what: wait.what,
      until: store.clock.now() + wait.ms,
      isUnhealthy: await hasFailingCheck(own, context),
    };
    await advance(own, context, (host) => withWait(host, own.phase.slot.id, shown));
  };
  return (wait) => {
    if (wait !== undefined)
      settings.onEvent(`waiting up to ${durationText(wait.ms)} for ${wait.what}`);
    // The drain continues if the store is unreachable.
    return recordWait(wait).catch(() => {});
  };
}

async function hasFailingCheck(own: SlotHolder, context: AgentContext): Promise<boolean> {
  const { settings, until } = context;
  const policy = await syncPolicy(own, context);
  return !(await settings.host.check(checksOf(policy, own.id), until)).isHealthy;
}

/** Checks that the reboot is still allowed, because the drain may have taken a long time. */
async function recheck(own: SlotHolder, context: AgentContext): Promise<Objection> {
  const { store, until } = context;
  let whyNot = await workOf(own).objection(own, context);
  if (own.member !== undefined)
    whyNot ??= await memberFaultOf(store.client, { signal: until }, own.member);
  if (whyNot !== undefined) return { whyNot };
  const recheck = await requestRecheck(own, context);
  if (recheck.whyNot === undefined) return {};
  return { ...recheck, whyNot: `after draining, ${notPermitted}: ${recheck.whyNot}` };
}

async function requestRecheck(own: SlotHolder, context: AgentContext): Promise<Objection> {
  const { settings, until, store, record } = context;
  const { clock } = store.client;
  const slotId = own.phase.slot.id;
  const isUnhealthy = await hasFailingCheck(own, context);
  await syncBlockedUpdates(context);
  const next = await workOf(own).refresh(context);
  if (next.packages?.length === 0) return { whyNot: 'there are no longer any pending updates' };
  const end = { at: store.clock.now(), isUnhealthy, ...next };
  await advance(own, context, (host) => markDrained(host, slotId, end));
  const timeoutAt = clock.now() + recheckMsMax;
  while (clock.now() < timeoutAt && !until.aborted) {
    const { phase } = await record.read();
    if (slotOf(phase)?.id !== slotId) return { whyNot: 'the slot was released' };
    if (phase.kind === 'rechecked') return phase.recheck;
    await record.nextChange(Math.min(settings.checkEveryMs, timeoutAt - clock.now()));
  }
  return { whyNot: `no coordinator made a decision within ${durationText(recheckMsMax)}` };
}
