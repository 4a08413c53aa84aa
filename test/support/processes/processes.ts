/**
 * Real processes for the end-to-end tests, with their directories. They end with the test's
 * process.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { StatusResult } from '@lockstep/client/protocol';
import { Deadline, describeLoad, Patience } from '../../runner/deadline.ts';
import { builtExecutable, diskTmpdir } from '../../runner/environment.ts';
import { builtCommand } from './built-command.ts';

const defaultTimeoutMs = 20_000;
const pollMs = 50;
const outputMaxDefault = 64 * 1024;
const logTailCharacters = 3_000;

const live = new Set<ChildProcess>();
const undone: (() => void)[] = [];
process.once('exit', () => {
  for (const child of live) child.kill('SIGKILL');
  for (const undo of undone.splice(0).reverse()) undo();
});

/** In milliseconds of the monotonic clock, which all processes of the machine share. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** A test, or something else that runs functions at its end. */
export interface TestLike {
  after(run: () => Promise<void>): void;
}

export function atExit(undo: () => void): void {
  undone.push(undo);
}

export function temporaryDirectory(parent: string = tmpdir()): string {
  const directory = mkdtempSync(join(parent, 'lockstep-test-'));
  atExit(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** For tests of durability and damage, which need a real file system. */
export function diskDirectory(): string {
  return temporaryDirectory(diskTmpdir());
}

export interface ProgramOptions {
  /** The Node program to run; by default the built `lockstep` command. */
  readonly command?: string | undefined;
  /** Another program than Node, such as `etcd`. It replaces `command`. */
  readonly executable?: string;
  /** By default the user of this process. */
  readonly owner?: { readonly uid?: number; readonly gid?: number };
  /** Standard input; empty by default. */
  readonly input?: string;
  /** The working directory; by default the directory of this process. */
  readonly directory?: string;
  readonly variables?: Readonly<Record<string, string>>;
  /** The limit of open files; by default the limit of this process. */
  readonly openFilesMax?: number;
  /** The directory of the cgroup to run in; see `memoryLimit`. */
  readonly cgroup?: string;
  /** A redirection for the shell, such as `>/dev/full`. By default the output is kept. */
  readonly redirection?: string;
  /** The number of characters to keep of each output; by default the last 65,536. */
  readonly outputMax?: number;
}

export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export class Program {
  readonly exited: Promise<Exit>;
  readonly #ready: Promise<void>;
  readonly #child: ChildProcess;
  readonly #line: string;
  #stdout = '';
  #stderr = '';
  #exit: Exit | undefined;

  constructor(args: readonly string[], options: ProgramOptions = {}) {
    const { executable, openFilesMax, cgroup } = options;
    const { outputMax = outputMaxDefault } = options;
    this.#line = [executable ?? 'lockstep', ...args].join(' ');
    // A member stops when the IPC channel to its parent closes, so it is never left behind by a
    // killed test.
    const channel = executable === undefined && args[0] === 'serve' ? (['ipc'] as const) : [];
    const limit = openFilesMax === undefined ? '' : `ulimit -n ${openFilesMax} && `;
    const enter = cgroup === undefined ? '' : `echo $$ >'${cgroup}/cgroup.procs' && `;
    const script = `${enter}${limit}exec "$0" "$@" ${options.redirection ?? ''}`;
    const needsShell = `${enter}${limit}` !== '' || options.redirection !== undefined;
    const [program = '', ...words] = [
      ...(needsShell ? ['/bin/sh', '-c', script] : []),
      ...launcherOf(args, options),
      ...args,
    ];
    const child = spawn(program, words, {
      env: { ...environment(), ...options.variables },
      cwd: options.directory,
      stdio: ['pipe', 'pipe', 'pipe', ...channel],
      ...options.owner,
    });
    this.#child = child;
    live.add(child);
    child.stdin?.on('error', () => {}); // The process may exit before it has read its input.
    child.stdin?.end(options.input ?? '');
    child.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.#stdout = (this.#stdout + text).slice(-outputMax);
    });
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.#stderr = (this.#stderr + text).slice(-outputMax);
    });
    this.exited = new Promise((resolve, reject) => {
      child.once('error', (error) => {
        this.#stderr += error.message;
        reject(error);
      });
      child.once('close', (code, signal) => {
        live.delete(child);
        this.#exit = { code, signal };
        resolve(this.#exit);
      });
    });
    this.#ready = new Promise((resolve, reject) => {
      child.once('message', () => resolve());
      this.exited.then(() => reject(new Error(this.describe())), reject);
    });
    this.#ready.catch(() => {}); // Optional to await.
  }

  /**
   * For `serve`: resolves when clients can connect.
   * @throws Error if the process exits first, or after a timeout.
   */
  get serving(): Promise<void> {
    return this.#within(defaultTimeoutMs, 'become ready', this.#ready);
  }

  get pid(): number {
    return this.#child.pid ?? -1;
  }

  get exit(): Exit | undefined {
    return this.#exit;
  }

  get stdout(): string {
    return this.#stdout;
  }

  get stderr(): string {
    return this.#stderr;
  }

  /** Returns command, exit and output for error messages. */
  describe(): string {
    const how = this.#exit === undefined ? 'running' : JSON.stringify(this.#exit);
    const [out, err] = [this.#stdout, this.#stderr].map((text) => text.slice(-logTailCharacters));
    return `${this.#line} (${how})\n-- stdout:\n${out}\n-- stderr:\n${err}`;
  }

  kill(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Closes the pipes of the process's output. */
  deafen(): void {
    this.#child.stdout?.destroy();
    this.#child.stderr?.destroy();
  }

  /** Resolves when standard output or standard error matches. @throws Error after a timeout. */
  async said(pattern: RegExp, withinMs = defaultTimeoutMs): Promise<RegExpMatchArray> {
    const find = () => `${this.#stdout}\n${this.#stderr}`.match(pattern) ?? undefined;
    const describe = () => this.describe();
    return until(`the output matches ${pattern}`, find, { describe, withinMs });
  }

  /** Resolves when the process has exited. @throws Error after a timeout. */
  ended(withinMs = defaultTimeoutMs): Promise<Exit> {
    return this.#within(withinMs, 'exit', this.exited);
  }

  #within<Result>(withinMs: number, action: string, event: Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const deadline = new Deadline(withinMs, () => {
        const limit = `${withinMs} ms (${describeLoad()})`;
        reject(new Error(`the process did not ${action} within ${limit}: ${this.describe()}`));
      });
      event.then(resolve, reject).finally(() => deadline.cancel());
    });
  }
}

/** Returns the part of the command line that precedes the arguments. */
function launcherOf(args: readonly string[], { command, executable }: ProgramOptions): string[] {
  const isMember = command === undefined && args[0] === 'serve';
  const program = executable ?? (isMember ? builtExecutable() : undefined);
  return program === undefined ? [process.execPath, command ?? builtCommand] : [program];
}

export async function lockstep(
  args: readonly string[],
  options: ProgramOptions = {},
): Promise<{ readonly code: number | null; readonly stdout: string; readonly stderr: string }> {
  const program = new Program(args, options);
  const { code } = await program.ended();
  return { code, stdout: program.stdout, stderr: program.stderr };
}

/** Omits environment variables that tests set, because the CLI would read them as configuration. */
function environment(): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(
    ([name]) => !name.startsWith('LOCKSTEP_') && !/^(NODE_OPTIONS|NODE_TEST_CONTEXT)$/.test(name),
  );
  return Object.fromEntries(kept);
}

/**
 * Polls until `probe` returns a value; errors of the probe are retried.
 * @throws Error with `what`, the last error of the probe, and `describe()`.
 */
export async function until<Found>(
  what: string,
  probe: () => Promise<Found | undefined | false> | Found | undefined | false,
  options: { readonly describe?: () => string; readonly withinMs?: number } = {},
): Promise<Found> {
  const { describe = () => '', withinMs = defaultTimeoutMs } = options;
  const patience = new Patience();
  let last: unknown;
  for (;;) {
    try {
      const found = await probe();
      if (found !== undefined && found !== false) return found;
    } catch (error) {
      last = error;
    }
    if (patience.ms > withinMs) break;
    await sleep(pollMs);
  }
  const because = last === undefined ? '' : ` (${String(last)})`;
  throw new Error(
    `not within ${withinMs} ms (${describeLoad()}): ${what}${because}\n${describe()}`,
  );
}

export interface HttpAnswer {
  readonly status: number;
  readonly body: string;
}

export function http(
  address: string,
  path: string,
  options: {
    readonly method?: string;
    readonly body?: string | Uint8Array;
    timeoutMs?: number;
  } = {},
): Promise<HttpAnswer> {
  const { method = 'GET', body, timeoutMs = 10_000 } = options;
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(timeoutMs);
    const url = `http://${address}${path}`;
    const call = request(url, { method, agent: false, signal }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (chunk: string) => {
        text += chunk;
      });
      response.on('error', reject);
      response.on('end', () => resolve({ status: response.statusCode ?? 0, body: text }));
    });
    call.on('error', reject);
    call.end(body);
  });
}

export async function statusOf(address: string): Promise<StatusResult> {
  const answer = await http(address, '/v1/maintenance.status', {
    method: 'POST',
    timeoutMs: 2_000,
  });
  if (answer.status !== 200) throw new Error(`status ${answer.status}: ${answer.body}`);
  return JSON.parse(answer.body);
}
