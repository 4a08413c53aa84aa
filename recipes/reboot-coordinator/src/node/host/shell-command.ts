import { type ChildProcess, spawn } from 'node:child_process';
import { readdir, readFile } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { durationText, oneLine } from './sentence.ts';

export interface CommandOptions {
  readonly env?: NodeJS.ProcessEnv | undefined;
  /** The time after which the command is terminated, in milliseconds. */
  readonly timeoutMs: number;
  /** The time from SIGTERM to SIGKILL, in milliseconds. Default 5 s. */
  readonly graceMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface CommandEnd {
  /**
   * The exit code; undefined if the command was not started, was killed by a signal, or was terminated by `timeoutMs`
   * or `signal`.
   */
  readonly code: number | undefined;
  /** "exit code 3", "signal SIGKILL", "timeout after 10 min", "aborted", `there is no program "x"`. */
  readonly how: string;
  /** The first 4 KiB of standard output. */
  readonly output: string;
  /** The last 4 KiB of standard error. */
  readonly errors: string;
  /** The last 4 KiB of standard error or, if that is empty, of standard output. */
  readonly lastWords: string;
}

const graceMsDefault = 5_000;
/** The maximum time to read output after the exit: a background process may keep the pipe open. */
const lingerMs = 250;
const killedMsMax = 1_000;

export function runShell(line: string, options: CommandOptions): Promise<CommandEnd> {
  return runProgram(['sh', '-c', line], options);
}

/**
 * Runs a program in its own process group and waits for its exit. At the timeout, or when the signal aborts, the group
 * gets SIGTERM, and SIGKILL after the grace period; then the promise resolves. If the program exits earlier, its
 * background processes continue, but their output is discarded. Never rejects.
 */
export async function runProgram(
  words: readonly string[],
  { env, timeoutMs, graceMs = graceMsDefault, signal }: CommandOptions,
): Promise<CommandEnd> {
  const [file = '', ...args] = words;
  if (signal?.aborted) return notStarted('aborted');
  let child: ChildProcess;
  try {
    child = spawn(file, args, {
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    });
  } catch (error) {
    // `spawn` throws for some errors instead of emitting `error`, such as for arguments that are too long.
    return notStarted(startFailure(file, error as NodeJS.ErrnoException));
  }
  const output = new CapturedOutput(child.stdout);
  const errors = new CapturedOutput(child.stderr);
  const exit = exitOf(child, file);
  const closed = new Promise<void>((resolve) => child.once('close', () => resolve()));
  const release = child.pid === undefined ? () => {} : killGroupOnExit(child.pid);
  const stopping = new Deadline(timeoutMs, signal);
  try {
    const first = await Promise.race([exit, stopping.reached]);
    const end = typeof first === 'string' ? { code: undefined, how: first } : first;
    if (typeof first !== 'string') await waitAtMost(closed, lingerMs);
    else if (child.pid !== undefined) {
      await terminateGroup(child.pid, graceMs);
      // A process in uninterruptible sleep cannot be killed. Do not wait for its exit any longer.
      await waitAtMost(exit, killedMsMax);
    }
    const lastWords = errors.tail.trim() === '' ? output.tail : errors.tail;
    return { ...end, output: output.head, errors: errors.tail, lastWords };
  } finally {
    stopping.clear();
    release();
    child.stdout?.destroy();
    child.stderr?.destroy();
  }
}

/** Returns the reason of a failure on one line: how the command ended, and its last output. */
export function failureOf({ how, lastWords }: CommandEnd): string {
  const lastOutput = oneLine(lastWords, 500);
  return lastOutput === '' ? how : `${how}: ${lastOutput}`;
}

/** Returns whether a command of the shell has run to its end. The shell exits with 126 or more if it has not. */
export function hasAnswered({ code }: CommandEnd): boolean {
  return code !== undefined && code < 126;
}

export function firstLine({ output }: CommandEnd): string | undefined {
  const line = output.split('\n').find((one) => one.trim() !== '');
  return line === undefined ? undefined : oneLine(line, 200);
}

function notStarted(how: string): CommandEnd {
  return { code: undefined, how, output: '', errors: '', lastWords: '' };
}

function startFailure(file: string, { code, message }: NodeJS.ErrnoException): string {
  if (code === 'ENOENT') return `there is no program "${file}"`;
  if (code === 'EACCES') return `"${file}" is not executable`;
  return message;
}

type Exit = Pick<CommandEnd, 'code' | 'how'>;

function exitOf(child: ChildProcess, file: string): Promise<Exit> {
  return new Promise((resolve) => {
    child.once('error', (error) => {
      if (child.pid === undefined) resolve({ code: undefined, how: startFailure(file, error) });
    });
    child.once('exit', (code, signal) => {
      if (signal !== null) resolve({ code: undefined, how: `signal ${signal}` });
      else resolve({ code: code ?? undefined, how: `exit code ${code}` });
    });
  });
}

class Deadline {
  readonly reached: Promise<string>;
  clear: () => void = () => {};

  constructor(ms: number, signal: AbortSignal | undefined) {
    this.reached = new Promise((resolve) => {
      const timer = setTimeout(() => resolve(`timeout after ${durationText(ms)}`), ms);
      const abort = (): void => resolve('aborted');
      signal?.addEventListener('abort', abort, { once: true });
      this.clear = () => {
        clearTimeout(timer);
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

const runningGroups = new Set<number>();

function killGroups(): void {
  for (const group of runningGroups) sendToGroup(group, 'SIGKILL');
}

/** Kills the process group if this process exits before the returned function is called. */
function killGroupOnExit(group: number): () => void {
  if (runningGroups.size === 0) process.once('exit', killGroups);
  runningGroups.add(group);
  return () => {
    runningGroups.delete(group);
    if (runningGroups.size === 0) process.off('exit', killGroups);
  };
}

const pollMsFirst = 10;
const pollMsMax = 250;

/** Terminates all processes of a process group: with SIGTERM, then with SIGKILL after the grace period. */
async function terminateGroup(group: number, graceMs: number): Promise<void> {
  sendToGroup(group, 'SIGTERM');
  sendToGroup(group, 'SIGCONT'); // Stopped processes handle SIGTERM only after SIGCONT.
  await waitUntilGone(group, graceMs);
  // Always send SIGKILL: a process may have forked while the list was being read.
  if (!sendToGroup(group, 'SIGKILL')) return;
  await waitUntilGone(group, killedMsMax);
}

/** @returns whether the group has any processes, including zombies. */
function sendToGroup(group: number, signal: NodeJS.Signals | 0): boolean {
  try {
    process.kill(-group, signal);
    return true;
  } catch (error) {
    // EPERM means that the group exists, but belongs to another user.
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}

/** Polls, because the kernel reports only the exit of direct child processes. */
async function waitUntilGone(group: number, withinMs: number): Promise<boolean> {
  const timeoutAt = performance.now() + withinMs;
  for (let ms = pollMsFirst; ; ms = Math.min(ms * 2, pollMsMax)) {
    if (!sendToGroup(group, 0) || !(await hasLiveProcess(group))) return true;
    const leftMs = timeoutAt - performance.now();
    if (leftMs <= 0) return false;
    await new Promise((resolve) => setTimeout(resolve, Math.min(ms, leftMs)));
  }
}

/** Ignores zombies: they stay in the group until their parent reaps them, which in a container may never happen. */
async function hasLiveProcess(group: number): Promise<boolean> {
  const names = await readdir('/proc').catch(() => undefined);
  if (names === undefined) return true; // Assume so if /proc is not mounted.
  const pids = names.filter((name) => /^\d+$/.test(name));
  const stats = await Promise.all(
    pids.map((pid) => readFile(`/proc/${pid}/stat`, 'utf8').catch(() => '')),
  );
  return stats.some((stat) => {
    // Format: pid (name) state parent group ... The name may contain parentheses and spaces.
    const [state, , processGroup] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return Number(processGroup) === group && state !== 'Z' && state !== 'X';
  });
}

const bytesMax = 4096;

/** Keeps only the first and the last 4 KiB of a stream, so that memory use is limited. */
class CapturedOutput {
  #head: Buffer = Buffer.alloc(0);
  #tail: Buffer = Buffer.alloc(0);

  constructor(stream: Readable | null) {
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
    if (this.#head.length < bytesMax) {
      this.#head = Buffer.concat([this.#head, chunk.subarray(0, bytesMax - this.#head.length)]);
    }
    // Copy the bytes: a view would keep the whole chunk in memory.
    this.#tail = Buffer.concat([this.#tail, chunk.subarray(-bytesMax)]);
    if (this.#tail.length > bytesMax) this.#tail = Buffer.from(this.#tail.subarray(-bytesMax));
  }
}
