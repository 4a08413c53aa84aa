import { once } from 'node:events';
import { closeSync, fstatSync, openSync } from 'node:fs';
import { type Readable, Writable } from 'node:stream';
import { isatty } from 'node:tty';
import {
  type ProcessOutput,
  standardError,
  standardOutput,
} from '@lockstep/server/internal/process-output';

export type StopSignal =
  'SIGINT' | 'SIGTERM' | 'SIGHUP' | 'SIGQUIT' | 'SIGTSTP' | 'SIGUSR1' | 'SIGUSR2';

export const stopSignals: readonly StopSignal[] = ['SIGINT', 'SIGTERM'];

export interface OutputStream extends Writable {
  readonly isTTY?: boolean | undefined;
  readonly columns?: number | undefined;
  readonly rows?: number | undefined;
}

/** The parts of `process` that commands use. Tests replace them. */
export interface Io {
  readonly stdin: Readable & { readonly isTTY?: boolean };
  readonly stdout: OutputStream;
  readonly stderr: OutputStream;
  readonly env: Readonly<Record<string, string | undefined>>;
  /**
   * Handles signals, by default {@link stopSignals}.
   * @returns a function that removes the handler.
   */
  onStop(run: (signal: StopSignal) => void, signals?: readonly StopSignal[]): () => void;
  /**
   * Drops output that cannot be written from now on; for long-running commands. By default, the
   * process waits for a slow reader, and exits when the reader closes the pipe.
   */
  dropUnwritable(): void;
  /**
   * Makes the command continue if the reader closes the pipe. Call it if the work or the exit code
   * matters.
   */
  outlastReader?(): void;
}

let ignoresClosedPipe = false;
let nullStream: OutputStream | undefined;

/** Called when the reader has closed the pipe. Returns whether the command continues. */
export function continuesWithoutReader(): boolean {
  if (ignoresClosedPipe)
    nullStream ??= new Writable({ write: (_chunk, _encoding, done) => done() });
  return ignoresClosedPipe;
}

let lossyStreams: { readonly stdout: OutputStream; readonly stderr: OutputStream } | undefined;

export const processIo: Io = {
  // Getters, because Node creates these streams lazily and that takes time.
  get stdin() {
    return process.stdin;
  },
  get stdout() {
    return nullStream ?? lossyStreams?.stdout ?? process.stdout;
  },
  get stderr() {
    return lossyStreams?.stderr ?? process.stderr;
  },
  env: process.env,
  onStop(run, signals = stopSignals) {
    for (const signal of signals) process.on(signal, run);
    return () => {
      for (const signal of signals) process.off(signal, run);
    };
  },
  outlastReader() {
    ignoresClosedPipe = true;
  },
  dropUnwritable() {
    if (lossyStreams !== undefined) return;
    lossyStreams = {
      stdout: lossyStream(() => standardOutput, process.stdout),
      stderr: lossyStream(() => standardError, process.stderr),
    };
    process.once('exit', replaceClosedTerminals);
  },
};

/**
 * Points standard streams whose terminal has closed at /dev/null. Node would otherwise abort on
 * exit, when it fails to restore the terminal's settings.
 */
function replaceClosedTerminals(): void {
  if (process.platform === 'win32') return;
  for (const fd of [0, 1, 2]) {
    if (!fstatSync(fd).isCharacterDevice() || isatty(fd)) continue;
    closeSync(fd);
    openSync('/dev/null', 'r+'); // Takes the lowest free number.
  }
}

/**
 * Wraps a `ProcessOutput` in a stream that never blocks, and warns about dropped lines.
 * @param output not called before the first write, because in the bundle it loads a server module.
 */
function lossyStream(
  output: () => ProcessOutput,
  { isTTY, columns, rows }: OutputStream,
): OutputStream {
  const stream = new Writable({
    write(chunk, _, done) {
      output().write(chunk, ({ count, reason }) =>
        warn(
          processIo,
          `${count === 1 ? '1 line of output was' : `${count} lines of output were`} lost: ${reason}`,
        ),
      );
      done();
    },
  });
  return Object.assign(stream, { isTTY, columns, rows });
}

/** Writes to standard output, and waits for `drain` if the buffer is full. */
export async function print(io: Io, chunk: string | Uint8Array): Promise<void> {
  if (chunk.length === 0 || io.stdout.write(chunk)) return;
  await once(io.stdout, 'drain').catch((error: unknown) => {
    if (nullStream === undefined) throw error;
  });
}

export function warn(io: Io, line: string): void {
  io.stderr.write(`lockstep: ${line}\n`);
}
