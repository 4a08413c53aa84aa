/** Handles shutdown signals, then exits the process. */
import { constants } from 'node:os';
import { isMainThread } from 'node:worker_threads';
import { pause, systemClock } from '../base/clock.ts';
import { reasonBehind } from '../base/linked-controller.ts';
import { processGlobal } from '../base/process-global.ts';
import { ClosedError, invalid } from '../errors/errors.ts';
import type { Service } from './close-on-signals.ts';
import { onNpmShellKilled, warnIfPm2KillsEarly } from './npm-and-pm2-node.ts';

/**
 * SIGTERM comes from systemd and containers, SIGINT from Ctrl-C and pm2, and SIGUSR2 from nodemon.
 */
const signals = ['SIGTERM', 'SIGINT', 'SIGUSR2'] as const;
type Signal = (typeof signals)[number];

type Stop = Service['stop'];

export function onStopSignal({ drainMs, stop, unfinished }: Service): void {
  if (!isMainThread)
    throw invalid(
      'call closeOnSignals() from the main thread; worker threads do not receive signals',
    );
  warnIfPm2KillsEarly(drainMs);
  processGlobal('stops 1', listen).push(stop);
  processGlobal('unfinished work 1', listenForExit).push(unfinished);
}

/**
 * Installs an exit listener that warns about interrupted tasks. Returns its list of callbacks,
 * which name those tasks.
 */
function listenForExit(): Service['unfinished'][] {
  const sources: Service['unfinished'][] = [];
  process.once('exit', () => {
    const names = sources.flatMap((unfinished) => unfinished());
    // Use console.error, because a process warning wouldn't be printed until the next event loop
    // iteration.
    if (names.length > 0)
      console.error(
        `closeOnSignals(): other code is exiting the process, which interrupts ${names.join(', ')}`,
      );
  });
  return sources;
}

/** Returns whether Node writes a report or a heap snapshot at SIGUSR2. */
function dumpsOnSigusr2(): boolean {
  const { report, execArgv, env } = process;
  if (report?.reportOnSignal && report.signal === 'SIGUSR2') return true;
  return /--heapsnapshot[-_]signal[= ]"?SIGUSR2/.test([env.NODE_OPTIONS, ...execArgv].join(' '));
}

/**
 * Installs the signal handlers. Returns the list of callbacks that they run on the first signal.
 */
function listen(): Stop[] {
  const stops: Stop[] = [];
  let isStopping = false;
  const onSignal = (signal: Signal): void => {
    if (isStopping || (signal === 'SIGUSR2' && dumpsOnSigusr2())) return;
    isStopping = true;
    void stopAll(stops, signal);
  };
  // Keep listening: npm sends signals twice, and execa kills a process that has no other listener.
  for (const signal of signals) process.on(signal, () => onSignal(signal));
  onNpmShellKilled(() => onSignal('SIGTERM'));
  return stops;
}

async function stopAll(stops: Stop[], signal: Signal): Promise<void> {
  let isClean = true;
  // One task's error must not cut off the others. Ctrl-C, for example, makes child processes fail.
  process.on('uncaughtException', (error) => {
    if (reasonBehind(error) instanceof ClosedError) return;
    isClean = false;
    console.error(error);
  });
  // Ignore output errors. The pipe's reader may have been signaled too, and reporting each error
  // would cause another.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
  // A program that is still starting may add clients meanwhile.
  while (stops.length > 0) {
    const results = await Promise.all(stops.splice(0).map((stop) => stop()));
    if (results.includes(false)) isClean = false;
    // Lets the callers of the last tasks continue, and Node print the warnings.
    await pause(systemClock, 0);
  }
  if (isClean && !process.exitCode) exitWithSignal(signal);
  else process.exit(process.exitCode || 1);
}

/** Re-raises the signal, because systemd treats exit code 143 as a failure. */
function exitWithSignal(signal: Signal): void {
  const code = 128 + constants.signals[signal];
  try {
    // Run the exit listeners, which dying from a signal would skip. Libraries use them to flush
    // logs and kill child processes.
    process.emit('exit', code);
  } finally {
    process.removeAllListeners('exit').removeAllListeners(signal);
    // Windows has no such signals, and would terminate the process with exit code 1.
    if (process.platform !== 'win32') process.kill(process.pid, signal);
    // Fall back to exiting, because PID 1 in a container ignores signals that it has no listener
    // for.
    process.exit(code);
  }
}
