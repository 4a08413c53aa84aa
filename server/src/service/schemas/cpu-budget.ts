/** Limits the CPU time of functions that can only be interrupted by a wall-clock timeout. */
import { readFileSync } from 'node:fs';
import { createContext, Script } from 'node:vm';

export type Attempt<Result> =
  { readonly kind: 'done'; readonly result: Result } | { readonly kind: 'interrupted' };

export type Outcome<Result> =
  | { readonly kind: 'done'; readonly result: Result }
  /**
   * `usedUp`: the CPU budget is exhausted. `busy`: the machine was too loaded to provide that much
   * CPU time.
   */
  | { readonly kind: 'usedUp' | 'busy' };

export interface TimedRunner {
  cpuMs(): number;
  attempt<Result>(work: () => Result, wallMsMax: number): Attempt<Result>;
}

const attemptsMax = 3;
/** Extends a retry's timeout by 20%, in case the machine gets a little busier. */
const margin = 1.2;
/** An attempt's wall-clock timeout is at most this multiple of the whole CPU budget. */
const slownessMax = 5;

/** The CPU time that several functions share. */
export class CpuBudget {
  readonly #runner: TimedRunner;
  readonly #wallMsMax: number;
  #leftMs: number;

  constructor(runner: TimedRunner, cpuMsMax: number) {
    this.#runner = runner;
    this.#wallMsMax = slownessMax * cpuMsMax;
    this.#leftMs = cpuMsMax;
  }

  /**
   * Runs `work` within the remaining budget. An attempt that times out shows what share of a CPU it
   * gets, and the retry's timeout is scaled to let it use the remaining budget at that share.
   */
  run<Result>(work: () => Result, firstWallMs: number): Outcome<Result> {
    let wallMs = firstWallMs;
    for (let count = 0; count < attemptsMax && this.#leftMs > 0; count++) {
      const since = this.#runner.cpuMs();
      const attempt = this.#runner.attempt(work, Math.ceil(wallMs));
      const spentMs = this.#runner.cpuMs() - since;
      if (attempt.kind === 'done' || spentMs >= this.#leftMs) this.#leftMs -= spentMs;
      if (attempt.kind === 'done') return attempt;
      if (wallMs >= this.#wallMsMax) break;
      wallMs = Math.min(this.#wallMsMax, (margin * this.#leftMs * wallMs) / spentMs);
    }
    return { kind: this.#leftMs > 0 ? 'busy' : 'usedUp' };
  }
}

const callWork = new Script('work()');

export class InThreadRunner implements TimedRunner {
  readonly #context = createContext({});

  /**
   * Returns the CPU time of this thread where the system tells it, and else that of the process.
   */
  cpuMs(): number {
    try {
      const fields = readFileSync('/proc/thread-self/stat', 'latin1')
        .split(') ')
        .at(-1)
        ?.split(' ');
      return 10 * (Number(fields?.[11]) + Number(fields?.[12]));
    } catch {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1_000;
    }
  }

  attempt<Result>(work: () => Result, wallMsMax: number): Attempt<Result> {
    this.#context.work = work;
    try {
      return { kind: 'done', result: callWork.runInContext(this.#context, { timeout: wallMsMax }) };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
      return { kind: 'interrupted' };
    } finally {
      this.#context.work = undefined;
    }
  }
}
