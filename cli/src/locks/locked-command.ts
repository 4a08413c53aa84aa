import {
  type Exit,
  exitText,
  killedMsMax,
  type ListedProcess,
  livingProcesses,
  ProcessGroup,
  sendSignal,
  untilGone,
} from '@lockstep/client/internal/node';
import type { Lock } from '@lockstep/locks';
import { exitCodes } from '../framework/failure.ts';
import type { Io, StopSignal } from '../framework/io.ts';
import { signalExitCode } from '../framework/signal-exit-code.ts';

export interface CommandExit {
  /** As in a shell: 128 plus the signal number if a signal ended the command. */
  readonly exitCode: number;
  /** Set if the command could not be started. */
  readonly failure: string | undefined;
  /** True if this process has told the command to stop. */
  readonly wasStopped: boolean;
}

type CommandProcess = Pick<ListedProcess, 'pid' | 'group' | 'ignoresCtrlC'>;

/**
 * How long child processes may keep running after a stopped command exits. Longer than a graceful
 * shutdown takes with the `closeOnSignals` defaults.
 */
const childShutdownMs = 30_000;

/**
 * A command that runs under a lock and inherits the standard streams. Its processes are tracked by
 * Unix session, because `timeout` and shells with job control leave its process group.
 */
export class LockedCommand {
  /**
   * Resolves when the command has exited. Its child processes are terminated too, unless it
   * finished on its own.
   */
  readonly ended: Promise<CommandExit>;
  readonly #group: ProcessGroup;
  readonly #warn: (line: string) => void;
  /**
   * `SIGINT` and `SIGTERM` mean that this signal was forwarded to the process group. `stopping`
   * means that the lock was lost.
   */
  #state: 'running' | 'SIGINT' | 'SIGTERM' | 'stopping' | 'ended' = 'running';

  constructor(words: readonly string[], env: NodeJS.ProcessEnv, warn: (line: string) => void) {
    this.#warn = warn;
    this.#group = new ProcessGroup(words, {
      env,
      stdio: 'inherit',
      onRefused: (signal, code) =>
        warn(`cannot send ${signal} to the command: ${code}; it may be running as another user`),
    });
    this.ended = this.#group.exited.then(async (exit) => {
      const wasStopped = this.#state !== 'running';
      const hasFinished = !wasStopped && exit.signal === null;
      if (!hasFinished && this.#state !== 'stopping') await this.#stopChildren();
      this.#state = 'ended';
      return { ...exitOf(words[0] ?? '', exit), wasStopped };
    });
  }

  /** Undefined if the command was not started. */
  get pid(): number | undefined {
    return this.#group.child?.pid;
  }

  signal(signal: StopSignal): void {
    if (this.#state === 'ended') return;
    // Only these two signals count as a request to stop. On others, many programs reload or print a
    // thread dump.
    const isStop = signal === 'SIGTERM' || signal === 'SIGINT';
    if (isStop && this.#state !== 'stopping') this.#state = signal;
    this.#group.send(signal);
  }

  /** Sends SIGTERM to the command and its children, and SIGKILL after `graceMs`. */
  async stop(graceMs: number): Promise<void> {
    this.#state = 'stopping';
    const isInGroup = ({ group }: CommandProcess): boolean => group === this.pid;
    await Promise.all([
      this.#group.terminate(graceMs),
      this.#terminate(isInGroup, graceMs).then(() => this.#kill()),
    ]);
    await this.ended;
  }

  /**
   * Gives the command's remaining processes time to exit, then kills them. A shell or npm exits
   * immediately on a signal, while the service that it started is still working.
   */
  async #stopChildren(): Promise<void> {
    // Skip processes that already got the signal, because a second one kills many programs in the
    // middle of their cleanup.
    const wasSignaled = ({ group, ignoresCtrlC }: CommandProcess): boolean =>
      group === this.pid &&
      (this.#state === 'SIGTERM' || (this.#state === 'SIGINT' && !ignoresCtrlC));
    if (!(await this.#terminate(wasSignaled, childShutdownMs)))
      this.#warn(
        `killing child processes that are still running ${childShutdownMs / 1_000} s after the command exited`,
      );
    await Promise.all([this.#group.terminate(0), this.#kill()]);
  }

  /**
   * Sends SIGTERM to the processes not yet signaled. Returns whether all of them exited in time.
   */
  #terminate(wasSignaled: (one: CommandProcess) => boolean, withinMs: number): Promise<boolean> {
    let isFirstPoll = true;
    return untilGone(async () => {
      const left = await this.#processes();
      for (const one of isFirstPoll ? left : []) {
        if (!wasSignaled(one)) sendSignal(one.pid, 'SIGTERM');
        sendSignal(one.pid, 'SIGCONT');
      }
      isFirstPoll = false;
      return left.length > 0;
    }, withinMs);
  }

  async #kill(): Promise<void> {
    await untilGone(async () => {
      const left = await this.#processes();
      for (const { pid } of left) sendSignal(pid, 'SIGKILL');
      return left.length > 0;
    }, killedMsMax);
  }

  /**
   * Lists the command's live processes. On systems that can't list processes, the whole group is
   * treated as one.
   */
  async #processes(): Promise<readonly CommandProcess[]> {
    const { pid } = this;
    if (pid === undefined) return [];
    const all = await livingProcesses();
    if (all !== undefined) return all.filter(({ session }) => session === pid);
    return this.#group.send(0) ? [{ pid: -pid, group: pid, ignoresCtrlC: false }] : [];
  }
}

function exitOf(file: string, exit: Exit): Omit<CommandExit, 'wasStopped'> {
  const { code, signal, error } = exit;
  if (error === undefined)
    return { exitCode: signal === null ? (code ?? 1) : signalExitCode(signal), failure: undefined };
  const exitCode = error.code === 'ENOENT' ? exitCodes.notFound : exitCodes.notRunnable;
  return { exitCode, failure: exitText(file, exit) };
}

/** What is being held, as it appears in variable names such as LOCKSTEP_LOCK_KEY. */
export type HeldKind = 'LOCK' | 'SEMAPHORE' | 'ELECTION';

export function lockEnvironment(
  kind: HeldKind,
  name: string,
  { key, token }: Pick<Lock, 'key' | 'token'>,
  base: Io['env'],
): NodeJS.ProcessEnv {
  return {
    ...base,
    [`LOCKSTEP_${kind}`]: name,
    [`LOCKSTEP_${kind}_KEY`]: key,
    LOCKSTEP_TOKEN: String(token),
  };
}
