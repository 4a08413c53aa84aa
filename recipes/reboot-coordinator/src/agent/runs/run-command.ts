/** The agent's steps around the command of `lockstep reboot run`, which the caller runs itself. */
import { pause } from '@lockstep/client/internal';
import {
  isOutOfServiceRun,
  type RegisteredHost,
  type SlotHolder,
} from '../../policy/records/host-phases.ts';
import { decodeHost } from '../../policy/records/stored-host.ts';
import { runObjection } from '../../policy/rules/run-rules.ts';
import { markExited, markNotRun, markRunning } from '../../policy/steps/runs.ts';
import { type AgentContext, changeInSlot, hookFactsOf } from '../context.ts';
import { advance } from '../steps/advance-phase.ts';
import { exitTimeOf, type LocalRun } from './local-runs.ts';

async function findRun(
  id: string | undefined,
  { settings }: AgentContext,
): Promise<LocalRun | undefined> {
  return (await settings.host.runs.list()).find((run) => run.id === id);
}

/** Returns why the run for which the host holds its slot must not start, and tells its caller. */
export async function whyRunCanceled(
  own: SlotHolder,
  context: AgentContext,
): Promise<string | undefined> {
  const { store, until, settings } = context;
  const { at: since, run: request } = own.phase.request;
  const run = await findRun(request?.id, context);
  if (run?.stage !== 'waiting') return 'the run was canceled';
  const hosts: RegisteredHost[] = [];
  for await (const record of store.hosts({ signal: until })) {
    if (record.group === own.group) hosts.push(decodeHost(record));
  }
  const waiting = { host: own.id, since, isHotfix: request?.hotfix !== undefined };
  const objection = runObjection(waiting, hosts, store.clock.now());
  if (objection !== undefined) await settings.host.runs.reply(run.id, objection);
  return objection?.why;
}

/** Records that the command is about to start. Returns false if that is no longer allowed. */
export async function startRun(own: SlotHolder, context: AgentContext): Promise<boolean> {
  const { request, slot } = own.phase;
  const run = await findRun(request.run?.id, context);
  if (run === undefined || (await whyRunCanceled(own, context)) !== undefined) return false;
  return advance(own, context, (host, at) =>
    markRunning(host, slot.id, { ...run, since: request.at }, at),
  );
}

/** Lets the caller start its command, and waits until the command has exited. */
export async function awaitCommand(own: SlotHolder, context: AgentContext): Promise<void> {
  const { settings, store, until } = context;
  const slotId = own.phase.slot.id;
  let run = await findRun(own.lastRun?.id, context);
  if (run?.stage === 'waiting') await drainAndStart(own, run, context);
  let exitedAt: number;
  do {
    run = await findRun(own.lastRun?.id, context);
    exitedAt = exitTimeOf(run, store.clock.now());
    // The pause after the exit lets a shutdown that the command has started stop the agent.
    await pause(store.client.clock, settings.checkEveryMs, until);
    if (until.aborted) return;
  } while (run?.stage === 'started' || (await settings.host.isGoingDown()));
  if (run?.stage === 'waiting') return;
  // A run whose command has started stays listed until the agent sends its outcome.
  if (run === undefined) {
    settings.onEvent('the command was not run; running checks');
    return changeInSlot(slotId, context, (host, at) => markNotRun(host, slotId, at));
  }
  const { error } = run;
  settings.onEvent(`${error ?? 'the command has exited'}; running checks`);
  await changeInSlot(slotId, context, (host, at) =>
    markExited(host, slotId, { error, exitedAt }, at),
  );
}

/**
 * A failed host may be serving traffic, and so may one that was undrained during a store outage.
 */
async function drainAndStart(
  own: SlotHolder,
  { id, label }: LocalRun,
  context: AgentContext,
): Promise<void> {
  const { host, onEvent } = context.settings;
  const hasFailed = 'failure' in own.phase;
  if (hasFailed || (await host.machine()).isDrained !== true) {
    const result = await host.drain(hookFactsOf(own), context.until);
    if (context.until.aborted) return;
    if (!result.isDone) {
      const why = `draining failed: ${result.why}`;
      // The command may be what repairs a failed host's drain.
      if (!hasFailed && !isOutOfServiceRun(own.phase))
        return host.runs.reply(id, { kind: 'rejected', why });
      onEvent(why);
    }
  }
  onEvent(`running ${label}`);
  await host.runs.reply(id, { kind: 'start' });
}
