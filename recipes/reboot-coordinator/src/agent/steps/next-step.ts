import type { SlotPhase } from '../../policy/records/host-phases.ts';

/** What an agent can do while its host holds a slot. `steps.ts` has a function for each. */
export type AgentStep =
  | 'begin'
  | 'drain'
  | 'install'
  | 'awaitCommand'
  | 'reboot'
  | 'awaitShutdown'
  | 'verify'
  | 'fallBack';

/** What the agent knows besides the record. */
export interface LocalFacts {
  readonly bootId: string;
  /** Whether the host is still on a trial boot, has a kernel to fall back to, and is not paused. */
  readonly mayFallBack?: boolean | undefined;
}

/** Derives the next step from the record, so that a restarted agent picks up where it left off. */
export function nextAgentStep(phase: SlotPhase, { bootId, mayFallBack }: LocalFacts): AgentStep {
  // Skip to verification if the host has already rebooted, even if it did so too early, for example
  // in a power failure.
  const inSameBoot = (step: AgentStep): AgentStep =>
    bootId === phase.slot.bootId ? step : 'verify';
  if (phase.slot.isRunning === true) return 'awaitCommand';
  switch (phase.kind) {
    case 'granted':
      return inSameBoot('begin');
    case 'draining':
    case 'installed':
    case 'canceled':
    case 'drained':
    case 'rechecked':
      return inSameBoot('drain');
    // An installation is always completed, even after a reboot or once the host is overdue.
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
