/** Returns a signal that aborts at Ctrl-C, or when the terminal is gone. */
export function stopSignal(): AbortSignal {
  const stop = new AbortController();
  // npm passes Ctrl-C on, so it arrives twice. The second one must not cut off the cleaning up.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => stop.abort(new Error(`stopped by ${signal}`)));
  }
  process.stdout.on('error', (error) => stop.abort(error));
  process.stderr.on('error', () => {});
  return stop.signal;
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
