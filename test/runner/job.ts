import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, fstatSync, mkdtempSync, openSync, readSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { sourceFlags } from '../support/processes/source-flags.ts';
import { AddedLines } from './added-lines.ts';
import type { Consumption } from './consumption.ts';
import { Deadline, describeLoad } from './deadline.ts';
import { type TestSettings, testEnvironment } from './environment.ts';
import { endProcessGroup, killProcessGroup } from './process-group.ts';
import type { Queue } from './queue.ts';
import type { Line } from './reporter.ts';
import { type FileResult, Tally } from './tally.ts';

const here = (name: string) => fileURLToPath(new URL(name, import.meta.url));

const outputBytesMax = 64 * 1024;
const pollMs = 100;
/** In messages about a process that ran many files. */
const filesNamedMax = 5;

/** More than twice the time of the longest test. */
const idleMsMaxDefault = 300_000;

/**
 * A process should exit right after its last file, but a program left behind by a failed test may
 * prevent that.
 */
const exitMsMaxDefault = 30_000;

/** What a file has cost and written, beside its results. */
export interface Trace {
  readonly cpuMs: number;
  /** The end of what its tests wrote to stdout and stderr. */
  readonly output: string;
}

export interface Report {
  addFile(result: FileResult, trace: Trace): void;
  /** Reports a fault that belongs to no single file. */
  addFault(what: string, why: string): void;
  /** Reports something else that succeeded. */
  addStep(what: string, ms: number): void;
}

export interface JobOptions extends TestSettings {
  readonly root: string;
  readonly report: Report;
  /** A process in which no test begins or ends for this time is killed. See Deadline. */
  readonly idleMsMax?: number;
  /** The same limit after the last test. */
  readonly exitMsMax?: number;
}

const running = new Set<Job>();

/**
 * Runs the files of a queue in a process. A new process takes the files that remain when one was
 * killed.
 */
export async function runJob(queue: Queue, options: JobOptions): Promise<void> {
  while (!queue.isEmpty) {
    const job = new Job(queue, options);
    running.add(job);
    const files = await job.done;
    running.delete(job);
    if (files === 0 && !queue.isEmpty) {
      options.report.addFault('the test process', 'it ended before it took a file');
      return;
    }
  }
}

/** Kills all test processes and reports the tests that had ended. */
export function stopJobs(): void {
  for (const job of running) {
    running.delete(job);
    job.stop();
  }
}

class Job {
  /** Resolves with the number of files that the process took. */
  readonly done: Promise<number>;
  readonly #queue: Queue;
  readonly #options: JobOptions;
  readonly #folder = mkdtempSync(join(tmpdir(), 'lockstep-tests-'));
  readonly #events = new AddedLines(join(this.#folder, 'events'));
  readonly #tally = new Tally();
  readonly #finished: string[] = [];
  readonly #output = openSync(join(this.#folder, 'output'), 'a+');
  readonly #child: ChildProcess;
  /** At the end of the last file. */
  #used: Consumption = { cpuMs: 0, outputBytes: 0 };

  constructor(queue: Queue, options: JobOptions) {
    this.#queue = queue;
    this.#options = options;
    this.#child = this.#start();
    this.done = this.#run();
  }

  stop(): void {
    const { pid } = this.#child;
    if (pid === undefined) return;
    killProcessGroup(pid);
    this.#readEvents();
    for (const file of this.#unfinished(pid)) this.#report(this.#tally.unfinished(file));
    rmSync(this.#folder, { recursive: true, force: true });
  }

  #start(): ChildProcess {
    return spawn(
      process.execPath,
      [
        ...sourceFlags,
        `--test-reporter=${here('reporter.ts')}`,
        `--test-reporter-destination=${this.#events.path}`,
        here('entry.ts'),
        this.#queue.folder,
      ],
      // Run in a separate process group, so that processes left by a failing test can be found and
      // killed.
      {
        cwd: this.#options.root,
        env: testEnvironment(this.#options),
        stdio: ['ignore', this.#output, this.#output],
        detached: true,
      },
    );
  }

  async #run(): Promise<number> {
    const fault = await this.#exitFault();
    this.#readEvents();
    const unfinished = this.#unfinished(this.#child.pid);
    for (const file of unfinished) {
      this.#report(this.#tally.unfinished(file, fault ?? 'it exited'));
    }
    if (fault !== undefined && unfinished.length === 0) this.#reportFault(fault);
    closeSync(this.#output);
    rmSync(this.#folder, { recursive: true, force: true });
    return this.#finished.length;
  }

  async #exitFault(): Promise<string | undefined> {
    const { pid } = this.#child;
    if (pid === undefined) return 'the process did not start';
    const { idleMsMax = idleMsMaxDefault, exitMsMax = exitMsMaxDefault } = this.#options;
    let late: string | undefined;
    const deadline = new Deadline(idleMsMax, (ms) => {
      late = `killed after ${ms / 1000} s without a result: a test hangs or left a handle open (${describeLoad()})`;
      killProcessGroup(pid);
    });
    const poll = setInterval(() => {
      if (!this.#readEvents()) return;
      const isOver = this.#queue.isEmpty && this.#unfinished(pid).length === 0;
      deadline.restart(isOver ? exitMsMax : idleMsMax);
    }, pollMs);
    const [code, signal] = await once(this.#child, 'exit');
    clearInterval(poll);
    deadline.cancel();
    const left = await endProcessGroup(pid);
    if (late !== undefined) return late;
    if (signal !== null) return `the process was killed by ${signal}`;
    if (left.length > 0) return `the tests left processes running: ${left.join('; ')}`;
    // Exit code 1 means that a test failed, which the events report in more detail.
    return code === 0 || code === 1 ? undefined : `the process exited with code ${code}`;
  }

  /** Reports the files that have ended. Returns false if there are no new events. */
  #readEvents(): boolean {
    const lines = this.#events.read();
    for (const line of lines) {
      // The lines were written by reporter.ts, so their type is known.
      const event = JSON.parse(line) as Line;
      if (event.type === 'stray') {
        this.#reportFault(event.name);
        continue;
      }
      const result = this.#tally.add(event);
      if (result !== undefined) this.#report(result, event.used);
    }
    return lines.length > 0;
  }

  /** Reports a fault that any of the files may have caused. */
  #reportFault(why: string): void {
    const last = this.#finished.slice(-filesNamedMax).join(', ');
    const others = Math.max(0, this.#finished.length - filesNamedMax);
    const more = others === 0 ? '' : ` and ${others} files before`;
    this.#options.report.addFault(`the test process of ${last}${more}`, why);
  }

  #report(result: FileResult, used?: Consumption): void {
    this.#finished.push(result.file);
    const { cpuMs, outputBytes } = this.#used;
    const output = this.#outputBetween(outputBytes, used?.outputBytes);
    this.#options.report.addFile(result, { cpuMs: (used?.cpuMs ?? cpuMs) - cpuMs, output });
    this.#used = used ?? this.#used;
  }

  #outputBetween(from: number, to = fstatSync(this.#output).size): string {
    const begin = Math.max(from, to - outputBytesMax);
    const bytes = Buffer.alloc(to - begin);
    return bytes.toString('utf8', 0, readSync(this.#output, bytes, 0, bytes.length, begin));
  }

  #unfinished(pid = 0): string[] {
    return this.#queue.takenBy(pid).filter((file) => !this.#finished.includes(file));
  }
}
