/** The interface between an agent and the `lockstep reboot run` processes on its host. */
import type { RunIdentity, SubmittedRun } from '../../policy/steps/runs.ts';

export interface LocalRun extends RunIdentity {
  /**
   * `started` lasts from the reply `start` until the command has exited, even if its caller dies.
   */
  readonly stage: 'waiting' | 'started' | 'exited';
  /** Why the command failed. */
  readonly error?: string | undefined;
  /** Whether the caller has stopped waiting for the outcome. */
  readonly isAbandoned?: boolean | undefined;
  /** How long ago the run was submitted. By default, when the agent first saw it. */
  readonly submittedMsAgo?: number | undefined;
  /** How long ago the command exited. By default, when the agent noticed. */
  readonly exitedMsAgo?: number | undefined;
}

export function asSubmitted(
  { id, label, submittedMsAgo = 0 }: LocalRun,
  now: number,
): SubmittedRun {
  return { id, label, since: Math.round(now - submittedMsAgo) };
}

export function exitTimeOf(run: LocalRun | undefined, now: number): number {
  return Math.round(now - (run?.exitedMsAgo ?? 0));
}

/** The last three kinds are final. After `rejected`, the command has not run. */
export interface RunReply {
  readonly kind: 'waiting' | 'draining' | 'start' | 'verifying' | 'done' | 'failed' | 'rejected';
  readonly why?: string | undefined;
}

export interface LocalRuns {
  /** Accepts runs until the signal aborts, and calls `onChange` when one arrives. */
  open(onChange: () => void, signal: AbortSignal): Promise<void>;
  /** Returns the runs that have not had a final reply, oldest first. */
  list(): Promise<readonly LocalRun[]>;
  reply(id: string, reply: RunReply): Promise<void>;
}

export const noRuns: LocalRuns = {
  open: async () => {},
  list: async () => [],
  reply: async () => {},
};

export function isFinal({ kind }: RunReply): boolean {
  return kind === 'done' || kind === 'failed' || kind === 'rejected';
}

/** A late reply must take back neither the permission to start nor a final outcome. */
export function mayReplace(last: RunReply | undefined, next: RunReply): boolean {
  if (last?.kind === 'start') return ['verifying', 'done', 'failed'].includes(next.kind);
  return (
    last === undefined || (!isFinal(last) && (last.kind !== next.kind || last.why !== next.why))
  );
}

/** While this is true, nothing may undrain the host, even if its slot is gone. */
export async function isCommandRunning(runs: LocalRuns): Promise<boolean> {
  return (await runs.list()).some(({ stage }) => stage === 'started');
}
