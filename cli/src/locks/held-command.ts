import { type Exit, exitText, ProcessGroup } from '@lockstep/client/internal/node';
import type { Lock } from '@lockstep/locks';
import { signalCode } from '../shell/child-process.ts';
import { exitCodes } from '../shell/failure.ts';
import type { Io, StopSignal } from '../shell/io.ts';

export interface CommandEnd {
  /** As in a shell: 128 plus the signal number if a signal ended the command. */
  readonly exitCode: number;
  /** Set if the command could not be started. */
  readonly failure: string | undefined;
}

/** A command that runs under a lock. It inherits the standard streams. */
export class HeldCommand {
  readonly ended: Promise<CommandEnd>;
  readonly #group: ProcessGroup;
  #hasEnded = false;

  constructor(words: readonly string[], env: NodeJS.ProcessEnv, warn: (line: string) => void) {
    this.#group = new ProcessGroup(words, {
      env,
      stdio: 'inherit',
      onRefused: (signal, code) =>
        warn(`cannot send ${signal} to the command: ${code}; it may run as another user`),
    });
    // If this process crashes, the command must not continue without the lock.
    const release = this.#group.killOnExit();
    this.ended = this.#group.exited.then((exit) => {
      this.#hasEnded = true;
      release();
      return endOf(words[0] ?? '', exit);
    });
  }

  signal(signal: StopSignal): void {
    if (!this.#hasEnded) this.#group.send(signal);
  }

  /** Sends SIGTERM to the process group, and SIGKILL after `graceMs`. Resolves when the command has exited. */
  async stop(graceMs: number): Promise<void> {
    await this.#group.terminate(graceMs);
    await this.ended;
  }
}

function endOf(file: string, exit: Exit): CommandEnd {
  const { code, signal, error } = exit;
  if (error === undefined)
    return { exitCode: signal === null ? (code ?? 1) : signalCode(signal), failure: undefined };
  const exitCode = error.code === 'ENOENT' ? exitCodes.notFound : exitCodes.notRunnable;
  return { exitCode, failure: exitText(file, exit) };
}

/** Part of variable names such as LOCKSTEP_LOCK_KEY. */
export type HeldKind = 'LOCK' | 'SEMAPHORE' | 'ELECTION';

export function heldEnvironment(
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
