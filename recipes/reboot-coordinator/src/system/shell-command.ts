import { access, constants } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import type { Readable } from 'node:stream';
import { systemClock } from '@lockstep/client/internal/base';
import { type Exit, exitText, killedMsMax, ProcessGroup } from '@lockstep/client/internal/node';
import { durationText } from '../policy/duration-text.ts';
import { lineEnd, oneLine } from './format-text.ts';

export interface CommandOptions {
  readonly env?: NodeJS.ProcessEnv | undefined;
  /** The time after which the command is terminated, in milliseconds. */
  readonly timeoutMs: number;
  /** The time from SIGTERM to SIGKILL, in milliseconds. Default 5 s. */
  readonly graceMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** How much of standard output to keep. Default 4 KiB. */
  readonly outputBytesMax?: number | undefined;
}

export interface CommandResult {
  /**
   * The exit code; undefined if the command was not started, was killed by a signal, or was
   * terminated by `timeoutMs` or `signal`.
   */
  readonly code: number | undefined;
  /**
   * How the command ended. `signaled` means that another process killed it, and `stopped` that we
   * did because of `timeoutMs` or `signal`.
   */
  readonly kind: 'exited' | 'signaled' | 'stopped' | 'missing' | 'not started';
  /**
   * The outcome in words, such as "exit code 3", "signal SIGKILL", "timeout after 10 min" or
   * "aborted".
   */
  readonly how: string;
  /** The beginning of standard output. */
  readonly output: string;
  /** The last 4 KiB of standard error. */
  readonly errors: string;
  /** The last 4 KiB of standard error or, if that is empty, of standard output. */
  readonly outputTail: string;
}

const graceMsDefault = 5_000;
/** The maximum time to read output after the exit: a background process may keep the pipe open. */
const lingerMs = 250;

export function runShell(line: string, options: CommandOptions): Promise<CommandResult> {
  return runProgram(['sh', '-c', line], options);
}

/**
 * Runs a program in its own process group and waits for its exit. At the timeout, or when the
 * signal aborts, the group gets SIGTERM, and SIGKILL after the grace period; then the promise
 * resolves. If the program exits earlier, its background processes continue, but their output is
 * discarded. Never rejects.
 */
export async function runProgram(
  words: readonly string[],
  { env, timeoutMs, graceMs = graceMsDefault, signal, outputBytesMax }: CommandOptions,
): Promise<CommandResult> {
  if (signal?.aborted)
    return {
      kind: 'stopped',
      code: undefined,
      how: 'aborted',
      output: '',
      errors: '',
      outputTail: '',
    };
  const group = new ProcessGroup(words, { env, stdio: ['ignore', 'pipe', 'pipe'] });
  const { child, exited } = group;
  const output = new CapturedOutput(child?.stdout, outputBytesMax);
  const errors = new CapturedOutput(child?.stderr);
  const closed = new Promise<void>((resolve) =>
    child ? child.once('close', () => resolve()) : resolve(),
  );
  const release = group.killOnExit();
  const stopping = new Deadline(timeoutMs, signal);
  try {
    const first = await Promise.race([exited, stopping.reached]);
    if (typeof first === 'string') {
      await group.terminate(graceMs);
      await waitAtMost(exited, killedMsMax);
    } else await waitAtMost(closed, lingerMs);
    const end =
      typeof first === 'string'
        ? ({ kind: 'stopped', code: undefined, how: first } as const)
        : describeExit(words[0] ?? '', first);
    const outputTail = errors.tail.trim() === '' ? output.tail : errors.tail;
    return { ...end, output: output.head, errors: errors.tail, outputTail };
  } finally {
    stopping.clear();
    release();
    child?.stdout?.destroy();
    child?.stderr?.destroy();
  }
}

/** Returns the reason of a failure on one line: how the command ended, and its last output. */
export function failureOf({ how, outputTail }: CommandResult): string {
  const lastOutput = lineEnd(outputTail, 400);
  return lastOutput === '' ? how : `${how}: ${lastOutput}`;
}

/**
 * Returns whether the command ran and exited on its own. The shell exits with 126 or higher if it
 * couldn't be run or was killed.
 */
export function ranToCompletion({ code }: CommandResult): boolean {
  return code !== undefined && code < 126;
}

export function firstLine({ output }: CommandResult): string | undefined {
  const line = output.split('\n').find((one) => one.trim() !== '');
  return line === undefined ? undefined : oneLine(line, 200);
}

export async function isOnPath(program: string, env: NodeJS.ProcessEnv): Promise<boolean> {
  const folders = (env.PATH ?? '').split(delimiter).filter((folder) => folder !== '');
  const found = await Promise.allSettled(
    folders.map((folder) => access(join(folder, program), constants.X_OK)),
  );
  return found.some(({ status }) => status === 'fulfilled');
}

function describeExit(file: string, exit: Exit): Pick<CommandResult, 'kind' | 'code' | 'how'> {
  const code = exit.code ?? undefined;
  if (exit.error?.code === 'ENOENT')
    return { kind: 'missing', code, how: `program "${file}" not found` };
  const how = exitText(file, exit);
  if (exit.error !== undefined) return { kind: 'not started', code, how };
  return { kind: code === undefined ? 'signaled' : 'exited', code, how };
}

class Deadline {
  readonly reached: Promise<string>;
  clear: () => void = () => {};

  constructor(ms: number, signal: AbortSignal | undefined) {
    this.reached = new Promise((resolve) => {
      const cancel = systemClock.after(ms, () => resolve(`timeout after ${durationText(ms)}`));
      const abort = (): void => resolve('aborted');
      signal?.addEventListener('abort', abort, { once: true });
      this.clear = () => {
        cancel();
        signal?.removeEventListener('abort', abort);
      };
    });
  }
}

async function waitAtMost(promise: Promise<unknown>, ms: number): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<void>((resolve) => {
    timer = setTimeout(resolve, ms);
  });
  try {
    await Promise.race([promise, timeout]);
  } finally {
    clearTimeout(timer);
  }
}

const bytesMax = 4096;

/** Keeps only the beginning and the last 4 KiB of a stream, so that memory use is limited. */
class CapturedOutput {
  #head: Buffer = Buffer.alloc(0);
  #tail: Buffer = Buffer.alloc(0);
  readonly #headBytesMax: number;

  constructor(stream: Readable | null | undefined, headBytesMax = bytesMax) {
    this.#headBytesMax = headBytesMax;
    stream?.on('data', (chunk: Buffer) => this.#add(chunk));
    stream?.on('error', () => {}); // The output up to the error is kept.
  }

  get head(): string {
    return this.#head.toString('utf8');
  }

  get tail(): string {
    return this.#tail.toString('utf8');
  }

  #add(chunk: Buffer): void {
    const bytesLeft = this.#headBytesMax - this.#head.length;
    if (bytesLeft > 0) this.#head = Buffer.concat([this.#head, chunk.subarray(0, bytesLeft)]);
    // Copy the bytes: a view would keep the whole chunk in memory.
    this.#tail = Buffer.concat([this.#tail, chunk.subarray(-bytesMax)]);
    if (this.#tail.length > bytesMax) this.#tail = Buffer.from(this.#tail.subarray(-bytesMax));
  }
}

const credentialNames = /^(LOCKSTEP|ETCDCTL)_(USER|PASSWORD|CERT|KEY|TLS_KEY)$/;

/**
 * Returns the environment for a command that comes from a policy or a package, which must not see
 * our credentials.
 */
export function withoutCredentials(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !credentialNames.test(name)));
}
