/** Runs one step of a host that holds a slot. */

import type { Holder } from '../policy/records/phases.ts';
import type { AgentContext } from './context.ts';
import { begin, drain } from './drain.ts';
import { leaveTrial, mayFallBack } from './fall-back.ts';
import { install } from './installation.ts';
import { type AgentStep, nextAgentStep } from './next-step.ts';
import { awaitShutdown, reboot } from './reboot.ts';
import { holdBackStopped } from './stopped.ts';
import { Verification } from './verification.ts';

/** `own` is the host as it was when the step began. */
type Run = (own: Holder, context: AgentContext) => Promise<void>;

const steps: Readonly<Record<AgentStep, Run>> = {
  begin,
  drain,
  install,
  reboot,
  awaitShutdown,
  verify: (own, context) => new Verification(context, own).run(),
  fallBack: leaveTrial,
};

export async function runStep(own: Holder, context: AgentContext): Promise<void> {
  const { phase } = own;
  await holdBackStopped(context);
  const step = nextAgentStep(phase, {
    bootId: context.bootId,
    mayFallBack: phase.kind === 'fallingBack' && (await mayFallBack(context)),
  });
  await steps[step](own, context);
}
