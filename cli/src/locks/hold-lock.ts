import type { Client } from '@lockstep/client';
import { invalid } from '@lockstep/client/internal';
import { messageOf } from '@lockstep/client/internal/base';
import { Guardian } from '@lockstep/client/internal/node';
import type { Lock } from '@lockstep/locks';
import { detectLoss } from '@lockstep/locks/internal';
import { cliScript } from '../framework/cli-invocation.ts';
import {
  type Context,
  describeFailure,
  exitCodes,
  printableText,
  type StopSignal,
  show,
  stopSignals,
  warn,
  withClient,
} from '../framework/index.ts';
import { onHangUp } from '../framework/sighup.ts';
import { signalExitCode } from '../framework/signal-exit-code.ts';
import { untilAborted } from '../framework/until-stopped.ts';
import { type HeldKind, LockedCommand, lockEnvironment } from './locked-command.ts';
import { AlreadyStarted, type OnceWithinGuard } from './once-within.ts';
import { GraceWindow } from './ttl-and-grace.ts';

/** What happens when this process is asked to stop, or dies. */
export interface StopHandling {
  /** The signal handler. It is replaced when the lock is acquired. */
  handle: (signal: StopSignal) => void;
  /** Aborts if a signal arrives while this process is still acquiring the lock. */
  readonly waiting: AbortSignal;
  readonly guardian: Guardian;
}

/** A held lock, permit or leadership. */
export interface HeldLock {
  readonly kind: HeldKind;
  readonly name: string;
  readonly lock: Lock;
  /** Other programs may guard writes with it. Reading it also rules out an early handoff. */
  readonly key: string;
  /** Returns why the lease has ended; undefined while it is valid. */
  leaseEnd(): string | undefined;
  /** Called before the release if the command failed without having been asked to stop. */
  readonly onFailure?: (() => void) | undefined;
  /** Records the run. Set only with --once-within. */
  readonly firstStart?: OnceWithinGuard | undefined;
}

/** The lock was not free within --wait, or with --try. */
export class NotFree extends Error {}

class Interrupted extends Error {
  readonly signal: StopSignal;
  constructor(signal: StopSignal) {
    super(`interrupted by ${signal}`);
    this.signal = signal;
  }
}

/**
 * Runs `use`, which acquires and holds a lock. A signal aborts `waiting`. Converts errors to exit
 * codes that commands rarely use themselves.
 */
export async function waitAndHold(
  context: Context,
  command: readonly string[] | undefined,
  use: (client: Client, waiting: AbortController, wrapper: StopHandling) => Promise<number>,
): Promise<number> {
  const { io } = context;
  const waiting = new AbortController();
  const interrupt = (signal: StopSignal): void => waiting.abort(new Interrupted(signal));
  let wrapper: StopHandling | undefined;
  const handle = (signal: StopSignal): void => (wrapper?.handle ?? interrupt)(signal);
  const removeHandler = io.onStop(handle, [...stopSignals, 'SIGQUIT', 'SIGUSR1', 'SIGUSR2']);
  const hangUp = (): void => handle('SIGHUP');
  // Without a command, always stop on SIGHUP, because nothing else would release the lock after the
  // terminal closes.
  const removeHangUpHandler =
    command === undefined ? io.onStop(hangUp, ['SIGHUP']) : onHangUp(io, hangUp);
  const guarded = (client: Client): Promise<number> => {
    const guardian = Guardian.forCommand(client, cliScript());
    wrapper = { handle: interrupt, waiting: waiting.signal, guardian };
    return use(client, waiting, wrapper);
  };
  // Never block or exit on unwritable output, because this process must keep renewing the command's
  // lock.
  if (command !== undefined) io.dropUnwritable();
  try {
    if (command !== undefined && process.platform === 'win32') {
      const why = 'a command cannot be stopped if its lock is lost';
      throw invalid(`Windows has no process groups, so ${why}; use WSL, or a Mutex in Node`);
    }
    return await withClient(context, guarded, { learnEndpoints: true, exactlyOnce: true });
  } catch (error) {
    if (error instanceof Interrupted) return signalExitCode(error.signal);
    if (error instanceof AlreadyStarted) {
      // Report the skipped run only on a terminal, because cron would email the message.
      if (io.stderr.isTTY === true) warn(io, error.message);
      return exitCodes.ok;
    }
    if (error instanceof NotFree) {
      warn(io, error.message);
      return exitCodes.notFree;
    }
    // With a command, exit with `notAcquired` instead of throwing, because codes below 121 are
    // reserved for that command.
    if (command === undefined) throw error;
    warn(io, `${describeFailure(error, context).message}\n  the command was not run`);
    return exitCodes.notAcquired;
  } finally {
    removeHandler();
    removeHangUpHandler();
    wrapper?.guardian.dismiss();
  }
}

/** Holds the lock while the command runs, or until a signal arrives. */
export async function hold(
  context: Context,
  client: Client,
  held: HeldLock,
  how: {
    readonly wrapper: StopHandling;
    readonly command: readonly string[] | undefined;
    readonly graceMs: number;
  },
): Promise<number> {
  const { wrapper, command } = how;
  const removeHandler = context.io.onStop(
    () => warn(context.io, 'ignoring Ctrl-Z: a suspended process would lose the lock'),
    ['SIGTSTP'],
  );
  try {
    return command === undefined
      ? await holdUntilStopped(context, held, wrapper)
      : await runUnderLock(context, held, { ...how, command });
  } finally {
    removeHandler();
    // After the loss of the lease, do not wait for members that may be down.
    if (held.leaseEnd() !== undefined) await client.close({ drainMs: 0 });
  }
}

async function holdUntilStopped(
  context: Context,
  held: HeldLock,
  wrapper: StopHandling,
): Promise<number> {
  const { name, lock } = held;
  const stopped = new Promise<void>((resolve) => {
    wrapper.handle = () => resolve();
  });
  const { key, token } = lock;
  await show(context, { json: { name, key, token }, text: [key] });
  await Promise.race([stopped, untilAborted(lock.lost)]);
  return release(context.io, held, exitCodes.ok);
}

async function runUnderLock(
  context: Context,
  held: HeldLock,
  how: {
    readonly wrapper: StopHandling;
    readonly command: readonly string[];
    readonly graceMs: number;
  },
): Promise<number> {
  const { io } = context;
  const { wrapper, command } = how;
  const { guardian } = wrapper;
  const { kind, name, lock } = held;
  const env = lockEnvironment(kind, name, lock, context.childEnv());
  const variable = `LOCKSTEP_${kind}_KEY=${held.key}`;
  await guardian.setWork({ kind: 'starting command', variable });
  wrapper.waiting.throwIfAborted();
  const window = new GraceWindow(how.graceMs, () => lock.remainingMs());
  try {
    detectLoss(lock);
    if (lock.lost.aborted) {
      warn(io, `${reasonOf(lock.lost)}; the command was not run`);
      return exitCodes.lockLost;
    }
    const running = new LockedCommand(command, env, (line) => warn(io, line));
    // Tell the guardian process which command to stop if this process dies. If the guardian was
    // just killed, its replacement gets the message.
    const { pid } = running;
    if (pid !== undefined) guardian.setWork({ kind: 'command', variable, pid }).catch(() => {});
    wrapper.handle = (signal) => running.signal(signal);
    let stopped: Promise<void> | undefined;
    const stop = (): void => {
      const graceMs = Math.round(window.leftMs());
      const how =
        graceMs > 0
          ? `terminating the command (it will be killed after ${graceMs} ms)`
          : 'killing the command';
      warn(io, `${reasonOf(lock.lost)}; ${how}`);
      stopped = running.stop(graceMs);
    };
    lock.lost.addEventListener('abort', stop, { once: true });
    const end = await running.ended;
    const { exitCode, failure } = end;
    detectLoss(lock);
    lock.lost.removeEventListener('abort', stop);
    if (stopped !== undefined) {
      await stopped;
      return exitCodes.lockLost;
    }
    guardian.setWork({ kind: 'nothing' }).catch(() => {});
    if (failure !== undefined) warn(io, `the command could not be run: ${failure}`);
    // A supervisor may signal the command before it signals this process.
    const wasStopped = end.wasStopped || stopSignals.map(signalExitCode).includes(exitCode);
    if (exitCode !== 0 && !wasStopped) held.onFailure?.();
    await held.firstStart?.ended(lock, end);
    // If the lease ended while the result was being recorded, keep the exit code: the lock was held
    // for the command's whole run.
    if (held.leaseEnd() !== undefined) return exitCode;
    return await release(io, held, exitCode);
  } finally {
    window.close();
  }
}

/** Releases the lock. @returns `exitCode`, or `lockLost` if the lock was lost before. */
async function release(
  io: Context['io'],
  { lock, leaseEnd }: HeldLock,
  exitCode: number,
): Promise<number> {
  detectLoss(lock);
  if (lock.lost.aborted) {
    warn(io, reasonOf(lock.lost));
    return exitCodes.lockLost;
  }
  let why: string;
  try {
    if (await lock.release()) return exitCode;
    const ended = leaseEnd();
    if (ended === undefined) {
      warn(io, 'the lock was lost: its key had already been deleted');
      return exitCodes.lockLost;
    }
    why = ended;
  } catch (error) {
    why = messageOf(error);
  }
  warn(io, `could not release the lock, so it will be freed when its lease expires: ${why}`);
  return exitCode;
}

export function reasonOf({ reason }: AbortSignal): string {
  return printableText(messageOf(reason));
}
