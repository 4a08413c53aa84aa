import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '@lockstep/client/internal';
import { isFinal, RunCaller, type RunReply } from '@lockstep/reboot-coordinator/internal/node';
import {
  exitCodes,
  type Io,
  operatorName,
  printableText,
  type StopSignal,
  warn,
} from '../../framework/index.ts';
import { signalExitCode } from '../../framework/signal-exit-code.ts';
import { startProblemOf } from '../../locks/check-executable.ts';
import { pathsBelow } from '../../setup/paths.ts';
import { stateDirDefault } from '../agent/agent-options.ts';
import { runInForeground } from './foreground-command.ts';

const pollMs = 200;
/** Long enough for systemd to restart the agent. */
const agentAbsenceMsMax = 60_000;

interface RunRequest {
  readonly command: readonly string[];
  readonly waitMs: number;
  readonly stateDir: string | undefined;
}

/** How a wait for the agent ended. Without an exit code, the run proceeds. */
interface WaitResult {
  readonly exitCode?: number;
  readonly why?: string | undefined;
}

const progress: Partial<Record<RunReply['kind'], string>> = {
  waiting: 'waiting for a slot',
  draining: 'draining this host',
  verifying: 'verifying this host',
};

export async function runInSlot(
  io: Io,
  { command, waitMs, stateDir }: RunRequest,
): Promise<number> {
  io.dropUnwritable();
  const notRun = ({ exitCode = exitCodes.notAcquired, why }: WaitResult): number => {
    warn(io, printableText(`the command was not run: ${why}`));
    return exitCode;
  };
  const [program = ''] = command;
  const problem = await startProblemOf(program, io.env);
  if (problem !== undefined)
    return notRun({ exitCode: exitCodes[problem.kind], why: problem.text });
  let caller: RunCaller;
  try {
    // Arguments may contain secrets, so only the program's name goes into the store.
    caller = await RunCaller.submit(
      stateDir ?? findStateDirectory(),
      `${program} (${operatorName()})`,
    );
  } catch (error) {
    const isDenied = (error as NodeJS.ErrnoException).code === 'EACCES';
    return notRun({
      why: isDenied ? 'only root can ask the agent for a slot; use sudo' : messageOf(error),
    });
  }
  const slot = await followAgent(io, caller, { goal: 'start', waitMs });
  if (slot.exitCode !== undefined) {
    await caller.withdraw();
    return notRun(slot);
  }
  warn(io, `running ${printableText(program)}`);
  const { exitCode, error } = await runInForeground(io, command, (pid) =>
    caller.recordCommand(pid),
  );
  await caller.recordExit(error);
  if (error !== undefined) warn(io, error);
  const verified = await followAgent(io, caller, {
    goal: 'done',
    waitMs: Number.POSITIVE_INFINITY,
  });
  warn(io, printableText(verified.why ?? 'this host is healthy and back in service'));
  return exitCode || (verified.exitCode ?? exitCodes.ok);
}

/** Prefers the directory of the packaged service. */
function findStateDirectory(): string {
  const { agentState } = pathsBelow('/');
  return existsSync(agentState) || !existsSync(stateDirDefault) ? agentState : stateDirDefault;
}

/** Prints the agent's replies until it sends `goal`, or the wait ends in another way. */
async function followAgent(
  io: Io,
  caller: RunCaller,
  { goal, waitMs }: { readonly goal: 'start' | 'done'; readonly waitMs: number },
): Promise<WaitResult> {
  const failed = goal === 'start' ? exitCodes.notAcquired : exitCodes.lockLost;
  const after =
    goal === 'start' ? '' : '; the agent returns the host to service once it is healthy';
  const startedAt = performance.now();
  let agentSeenAt = startedAt;
  let shown = '';
  let signal: StopSignal | undefined;
  const release = io.onStop((received) => {
    signal = received;
  });
  try {
    for (; ; await sleep(pollMs)) {
      const reply = await caller.latestReply();
      if (signal !== undefined)
        return { exitCode: signalExitCode(signal), why: `interrupted by ${signal}${after}` };
      if (reply?.kind === goal) return {};
      if (reply !== undefined && isFinal(reply)) return { exitCode: failed, why: reply.why };
      const line = [reply && progress[reply.kind], reply?.why].filter(Boolean).join(': ');
      if (line !== shown && line !== '') warn(io, printableText(line));
      shown = line;
      const now = performance.now();
      if (await caller.hasAgent()) agentSeenAt = now;
      if (now > agentSeenAt + agentAbsenceMsMax)
        return { exitCode: failed, why: 'the reboot agent has stopped' };
      if (now > startedAt + waitMs && reply?.kind !== 'draining')
        return { exitCode: exitCodes.notFree, why: 'no slot was granted within --wait' };
    }
  } finally {
    release();
  }
}
