/** Returns a signal that aborts at Ctrl-C, or when the terminal is gone. */
export function stopSignal(): AbortSignal {
  const stop = new AbortController();
  // npm forwards Ctrl-C, so it arrives twice. The second one must not interrupt the cleanup.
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
