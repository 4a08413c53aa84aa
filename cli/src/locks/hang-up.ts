import { closeSync, constants, openSync } from 'node:fs';
import { isatty } from 'node:tty';
import type { Io } from '../framework/index.ts';

/** How long before or after a terminal closes its SIGHUP may arrive. */
const closingMs = 1_000;

/**
 * Handles SIGHUP, unless it comes from a closed terminal that no standard stream uses. This
 * emulates `nohup`, whose setting Node resets. @returns a function that removes the handler.
 */
export function onHangUp(io: Io, run: () => void): () => void {
  let hadUnusedTerminal = ![0, 1, 2].some((fd) => isatty(fd)) && hasTerminal();
  if (!hadUnusedTerminal) return io.onStop(run, ['SIGHUP']);
  // Poll the terminal, because it can close without a signal. Any later SIGHUP is then a reload
  // request.
  const looking = setInterval(() => {
    if (hasTerminal()) return;
    clearInterval(looking);
    setTimeout(() => {
      hadUnusedTerminal = false;
    }, closingMs).unref();
  }, closingMs).unref();
  const forget = io.onStop(() => {
    if (hadUnusedTerminal) setTimeout(() => hasTerminal() && run(), closingMs).unref();
    else run();
  }, ['SIGHUP']);
  return () => {
    clearInterval(looking);
    forget();
  };
}

function hasTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', constants.O_RDONLY | constants.O_NONBLOCK));
    return true;
  } catch {
    return false;
  }
}
