/** Runs one step of a host that holds a slot. */

import type { SlotHolder } from '../../policy/records/host-phases.ts';
import type { AgentContext } from '../context.ts';
import { awaitCommand } from '../runs/run-command.ts';
import { syncBlockedUpdates } from '../updates/blocked-updates.ts';
import { begin, drain } from './drain.ts';
import { install } from './install-updates.ts';
import { fallBackStep, mayFallBack } from './kernel-fallback.ts';
import { type AgentStep, nextAgentStep } from './next-step.ts';
import { awaitShutdown, reboot } from './reboot.ts';
import { Verification } from './verification.ts';

/** Runs one agent step. `own` is the host's record as it was when the step began. */
type StepFunction = (own: SlotHolder, context: AgentContext) => Promise<void>;

const steps: Readonly<Record<AgentStep, StepFunction>> = {
  begin,
  drain,
  install,
  awaitCommand,
  reboot,
  awaitShutdown,
  verify: (own, context) => new Verification(context, own).run(),
  fallBack: fallBackStep,
};

export async function runStep(own: SlotHolder, context: AgentContext): Promise<void> {
  const { phase } = own;
  await syncBlockedUpdates(context);
  const step = nextAgentStep(phase, {
    bootId: context.bootId,
    mayFallBack: phase.kind === 'fallingBack' && (await mayFallBack(context)),
  });
  await steps[step](own, context);
}
