import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { Deadline, describeLoad } from '../../runner/deadline.ts';
import { sourceFlags } from '../../support/processes/source-flags.ts';
import type { SimReport, SimTask, TaskRunner } from '../cluster/sim-task.ts';

/** Also kills hanging children. */
const running = new Set<ChildProcess>();
process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/** Far more than a seed takes on a busy machine; a worker that takes longer is killed. */
export const seedMsMax = 120_000;
const stderrCharsMax = 4_000;

export interface SimWorkerOptions {
  readonly msMax?: number;
  /** Additional modules to preload. */
  readonly imports?: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
  /** The program to run instead of the simulator's worker. */
  readonly program?: URL;
}

/**
 * A process that runs one simulation at a time. After a crash or a timeout the task is reported as
 * lost, and the next task gets a new process.
 */
export class SimWorker implements TaskRunner {
  readonly #options: SimWorkerOptions;
  #child: ChildProcess | undefined;
  #stderr = '';

  constructor(options: SimWorkerOptions = {}) {
    this.#options = options;
  }

  async run(task: SimTask): Promise<SimReport> {
    const child = this.#child ?? this.#start();
    const { msMax = seedMsMax } = this.#options;
    return new Promise((resolve) => {
      const end = (report: SimReport): void => {
        deadline.cancel();
        child.removeAllListeners('message').removeAllListeners('exit').removeAllListeners('error');
        // A killed process may still emit an error.
        child.on('error', () => {});
        if (report.type === 'lost') this.#child = undefined;
        resolve(report);
      };
      const deadline = new Deadline(msMax, () => {
        child.kill('SIGKILL');
        const limit = `${msMax / 1_000} s (${describeLoad()})`;
        end({ type: 'lost', message: `the worker timed out after ${limit}` });
      });
      child.once('message', (report: SimReport) => end(report));
      child.once('error', (error) =>
        end({ type: 'lost', message: `the worker failed: ${error.message}` }),
      );
      child.once('exit', (code, signal) => {
        const how = signal === null ? `with code ${code}` : `by ${signal}`;
        end({ type: 'lost', message: `the worker exited ${how}\n${this.#stderr}`.trimEnd() });
      });
      child.send(task, (error) => {
        if (error !== null) child.kill('SIGKILL');
      });
    });
  }

  #start(): ChildProcess {
    const {
      imports = [],
      env = {},
      program = new URL('worker.ts', import.meta.url),
    } = this.#options;
    const child = fork(fileURLToPath(program), [], {
      cwd: fileURLToPath(new URL('../../..', import.meta.url)),
      execArgv: [...sourceFlags, ...imports.flatMap((module) => ['--import', module])],
      env: { ...process.env, ...env },
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    this.#stderr = '';
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.#stderr = `${this.#stderr}${text}`.slice(-stderrCharsMax);
    });
    running.add(child);
    child.once('close', () => running.delete(child));
    this.#child = child;
    return child;
  }

  async close(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const exited = once(child, 'exit');
    child.kill('SIGKILL');
    await exited;
  }
}
