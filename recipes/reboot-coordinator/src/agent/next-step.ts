import type { Holding } from '../policy/records/phases.ts';

/** What an agent can do while its host holds a slot. `steps.ts` has a function for each. */
export type AgentStep =
  | 'begin'
  | 'drain'
  | 'install'
  | 'reboot'
  | 'awaitShutdown'
  | 'verify'
  | 'fallBack';

/** What the agent knows besides the record. */
export interface OwnFacts {
  readonly bootId: string;
  /** Whether the host still runs the kernel on trial, can leave it, and is not under repair. */
  readonly mayFallBack?: boolean | undefined;
}

/** Returns the next step. It follows from the record, so a restarted agent continues with it. */
export function nextAgentStep(phase: Holding, { bootId, mayFallBack }: OwnFacts): AgentStep {
  // A host may also reboot too early, for example in a power failure.
  const inSameBoot = (step: AgentStep): AgentStep =>
    bootId === phase.slot.bootId ? step : 'verify';
  switch (phase.kind) {
    case 'granted':
      return inSameBoot('begin');
    case 'draining':
    case 'installed':
    case 'calledOff':
    case 'drained':
    case 'judged':
      return inSameBoot('drain');
    // An installation is finished in any boot, and also if it has made its host overdue.
    case 'installing':
      return 'install';
    case 'rebooting':
      return inSameBoot('reboot');
    case 'overdue':
      if (phase.step === 'installing') return 'install';
      return phase.step === 'verifying' ? 'verify' : inSameBoot('awaitShutdown');
    case 'fallingBack':
      return mayFallBack === true ? 'fallBack' : 'verify';
    case 'verifying':
    case 'broken':
      return 'verify';
  }
}
