import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { isatty } from 'node:tty';
import { messageOf } from '@lockstep/client/internal';
import { isFinal, RunCaller, type RunReply } from '@lockstep/reboot-coordinator/internal/node';
import { exitCodes, type Io, operatorName, printableText, warn } from '../../framework/index.ts';
import { signalExitCode } from '../../framework/signal-exit-code.ts';
import { pathsBelow } from '../../host-files/paths.ts';
import { startProblemOf } from '../../locks/check-executable.ts';
import { stateDirDefault } from '../agent/agent-options.ts';
import { runInForeground } from './foreground-command.ts';
import { Requester } from './requester.ts';

const pollMs = 200;
/** Long enough for systemd to restart the agent. */
const agentAbsenceMsMax = 60_000;
/** Only a write reveals that a pipe has lost its reader, so a waiting run repeats its last line. */
const repeatMs = 30_000;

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
  const directory = stateDir ?? findStateDirectory();
  using requester = new Requester(io);
  let caller: RunCaller;
  try {
    // Arguments may contain secrets, so only the program's name goes into the store.
    caller = await RunCaller.submit(directory, `${program} (${operatorName(io.env.SUDO_USER)})`);
  } catch (error) {
    return notRun({ why: submitProblemOf(error, directory) });
  }
  const slot = await followAgent(requester, caller, { goal: 'start', waitMs });
  const mayStart = async (pid: number): Promise<boolean> => {
    await caller.recordCommand(pid);
    await requester.tell(`running ${program}`);
    return requester.interruption === undefined;
  };
  const exit =
    slot.exitCode === undefined ? await runInForeground(io, command, mayStart) : undefined;
  if (exit === undefined) {
    await caller.withdraw();
    return notRun(slot.exitCode === undefined ? interrupted(requester) : slot);
  }
  // The signals so far were meant for the command, which may have survived them.
  requester.interruption = undefined;
  await caller.recordExit(exit.error);
  if (exit.error !== undefined) await requester.tell(exit.error);
  const verified = await followAgent(requester, caller, {
    goal: 'done',
    waitMs: Number.POSITIVE_INFINITY,
  });
  warn(io, printableText(verified.why ?? 'this host is healthy and back in service'));
  return exit.exitCode || (verified.exitCode ?? exitCodes.ok);
}

function submitProblemOf(error: unknown, directory: string): string {
  const { code } = error as NodeJS.ErrnoException;
  if (code === 'EACCES') return 'only root can ask the agent for a slot; use sudo';
  if (code === 'ENOSPC')
    return `the disk that holds ${directory} is full; free up a few kilobytes there, and try again`;
  return messageOf(error);
}

function interrupted({ interruption = 'SIGPIPE' }: Requester, advice = ''): WaitResult {
  const why =
    interruption === 'SIGPIPE' ? 'its output was closed' : `interrupted by ${interruption}`;
  return { exitCode: signalExitCode(interruption), why: why + advice };
}

/** Prefers the directory of the packaged service. */
function findStateDirectory(): string {
  const { agentState } = pathsBelow('/');
  return existsSync(agentState) || !existsSync(stateDirDefault) ? agentState : stateDirDefault;
}

/** Prints the agent's replies until it sends `goal`, or the wait ends in another way. */
async function followAgent(
  requester: Requester,
  caller: RunCaller,
  { goal, waitMs }: { readonly goal: 'start' | 'done'; readonly waitMs: number },
): Promise<WaitResult> {
  const failed = goal === 'start' ? exitCodes.notAcquired : exitCodes.lockLost;
  const after =
    goal === 'start' ? '' : '; the agent returns the host to service once it is healthy';
  const startedAt = performance.now();
  let agentSeenAt = startedAt;
  let shown = '';
  let shownAt = startedAt;
  for (; ; await sleep(pollMs)) {
    const reply = await caller.latestReply();
    if (requester.interruption !== undefined) return interrupted(requester, after);
    if (reply?.kind === goal) return {};
    if (reply !== undefined && isFinal(reply)) return { exitCode: failed, why: reply.why };
    const now = performance.now();
    const line = [reply && progress[reply.kind], reply?.why].filter(Boolean).join(': ');
    const isDue = goal === 'start' && !isatty(2) && now > shownAt + repeatMs;
    if (line !== '' && (line !== shown || isDue)) {
      await requester.tell(line);
      shownAt = now;
    }
    shown = line;
    if (await caller.hasAgent()) agentSeenAt = now;
    if (now > agentSeenAt + agentAbsenceMsMax)
      return { exitCode: failed, why: 'the reboot agent has stopped' };
    if (now > startedAt + waitMs && reply?.kind !== 'draining')
      return { exitCode: exitCodes.notFree, why: 'no slot was granted within --wait' };
  }
}
