import assert from 'node:assert/strict';
import type {
  JobContext,
  JobResult,
  JobStatus,
  MissedRunError,
  RunResult,
} from '@lockstep/election';
import { type Period, touches } from '../../../../test/support/time/periods.ts';

export const intervalMs = 30_000;
/** The product and this checker may see two events so close together in either order. */
const closeMs = 100;

/** A process of the service. Times are those of the cluster. */
export interface Host {
  readonly identity: string;
  /** The error of its wall clock. */
  readonly aheadMs: number;
  /** When it got the signal to stop. */
  stoppedAt?: number;
  killedAt?: number;
}

/** A call of the task, as the task itself has noted it. */
export interface TaskCall {
  readonly host: Host;
  readonly scheduledAt: number;
  readonly attempt: number;
  readonly beganAt: number;
  /** When the task has returned or thrown. */
  overAt?: number;
  /** Missing if the task was cut off, or counts as interrupted because of its signal. */
  end?: { readonly at: number; readonly wasStopped: boolean; readonly error: Error | undefined };
}

/**
 * Tracks which tasks really ran, and checks the history that users see:
 *
 * - Each scheduled time has one result, which is accurate and never changes.
 * - No attempt starts twice. Completed work is repeated only after a fault.
 * - A run fails or stays interrupted only after all its retries, and `onError` is then called. A
 *   graceful shutdown before the next scheduled time doesn't use up a retry, even if it cuts the
 *   task off.
 * - No task overlaps with one whose process can reach the store. The history shows all other
 *   overlaps.
 * - A process starts no task after receiving its signal.
 */
export class JobLedger {
  readonly retries: number;
  readonly calls: TaskCall[] = [];
  readonly errors: unknown[] = [];
  readonly faults: Period[] = [];
  /** The faults in which a living process could not reach a store that worked. */
  readonly separations: Period[] = [];
  /** The wall clock of the cluster at its time 0. */
  readonly #wallAtStart: number;
  readonly #results = new Map<number, JobResult>();
  /** A restore may have lost what happened to the times until this one. */
  #restoredAt = 0;

  constructor(retries: number, wallAtStart: number) {
    this.#wallAtStart = wallAtStart;
    this.retries = retries;
  }

  called(host: Host, { scheduledAt, attempt }: JobContext, beganAt: number): TaskCall {
    const call = { host, scheduledAt: scheduledAt.getTime(), attempt, beganAt };
    this.calls.push(call);
    return call;
  }

  restored(at: number): void {
    this.#restoredAt = at;
  }

  read({ history = [] }: JobStatus): void {
    const seen = new Set<number>();
    for (const result of history) {
      const count = 'count' in result ? result.count : 1;
      for (let at = 0; at < count; at++) {
        const time = result.scheduledAt.getTime() + at * intervalMs;
        assert.ok(!seen.has(time), `${shown(time)} has two results`);
        const { state } = this.#results.get(time) ?? result;
        assert.equal(result.state, state, `the result of ${shown(time)} has changed`);
        seen.add(time);
        this.#results.set(time, result);
      }
    }
  }

  /** Checks all times until this one. Returns how often each result has occurred. */
  verify(until: number): Readonly<Record<string, number>> {
    const free = this.calls.filter((call) => this.#earnsFreeRetry(call) === 'certainly');
    const counts = {
      succeeded: 0,
      failed: 0,
      interrupted: 0,
      missed: 0,
      paused: 0,
      'handed on': 0,
      'free stops': free.length,
      'free stops that cut a task off': free.filter(({ overAt }) => overAt === undefined).length,
      overlaps: this.#checkOverlaps(),
    };
    for (let time = this.calls[0]?.scheduledAt ?? 0; time <= until; time += intervalMs) {
      const result = this.#results.get(time);
      const calls = this.calls.filter(({ scheduledAt }) => scheduledAt === time);
      const what = `${shown(time)}: ${JSON.stringify({ result, calls })}`;
      assert.ok(result !== undefined, `no result for ${what}`);
      counts[result.state]++;
      if (result.state === 'succeeded' && calls.some(({ end }) => !end)) counts['handed on']++;
      this.#checkCalls(calls, what);
      if ('count' in result) {
        assert.ok(calls.length === 0 || result.reason === 'restored', `a task ran for ${what}`);
        assert.ok(this.#wasReported(time), `nobody was told of ${what}`);
      } else this.#checkRun(result, calls, what);
    }
    return counts;
  }

  #checkCalls(calls: readonly TaskCall[], what: string): void {
    for (const [at, { attempt, beganAt, end, host }] of calls.entries()) {
      const free = calls.slice(0, at).filter((call) => this.#earnsFreeRetry(call) !== 'no').length;
      assert.ok(attempt - free <= 1 + this.retries, `too many attempts for ${what}`);
      const isLate = beganAt > (host.stoppedAt ?? Infinity);
      assert.ok(!isLate, `a stopping process has started ${what}`);
      const next = calls[at + 1];
      if (next === undefined) continue;
      assert.ok(next.attempt > attempt, `an attempt started twice for ${what}`);
      if (end === undefined || end.error !== undefined) continue;
      assert.ok(touches(this.faults, beganAt, end.at + 1_000), `work was repeated for ${what}`);
    }
  }

  #checkRun(result: RunResult, calls: readonly TaskCall[], what: string): void {
    const time = result.scheduledAt.getTime();
    const {
      end,
      host,
      beganAt = 0,
    } = calls.find(({ attempt }) => attempt === result.attempt) ?? {};
    if (result.state === 'succeeded') {
      assert.ok(end !== undefined && end.error === undefined, `no work was done for ${what}`);
      assert.deepEqual([result.host, result.wasStopped], [host?.identity, end.wasStopped], what);
      return;
    }
    const mayBeDropped = time <= this.#restoredAt;
    const free = calls.filter((call) => this.#earnsFreeRetry(call) === 'certainly');
    assert.ok(
      result.attempt - free.length > this.retries || mayBeDropped,
      `a retry is left for ${what}`,
    );
    if (result.state === 'failed') {
      assert.equal(result.error, end?.error?.message, what);
      assert.ok(this.errors.includes(end?.error), `nobody was told of ${what}`);
      return;
    }
    assert.ok(
      !end || touches(this.faults, beganAt, end.at + 1_000),
      `the task had ended for ${what}`,
    );
    const isNamed = this.errors.some((error) => String(error).includes(`run ${result.number} `));
    assert.ok(this.#wasReported(time) || (mayBeDropped && isNamed), `nobody was told of ${what}`);
  }

  /**
   * Returns whether a graceful shutdown has ended a call in time, so that it must use up no retry.
   */
  #earnsFreeRetry({
    host,
    scheduledAt,
    beganAt,
    overAt,
    end,
  }: TaskCall): 'certainly' | 'perhaps' | 'no' {
    const { stoppedAt = Infinity, aheadMs } = host;
    const isDone = end !== undefined && end.error === undefined;
    if (this.retries === 0 || stoppedAt === Infinity) return 'no';
    // For a task that was cut off, the time of the signal counts.
    const at = overAt ?? stoppedAt;
    if (at < stoppedAt - closeMs) return 'no';
    const leftMs = (time: number): number =>
      scheduledAt + intervalMs - (this.#wallAtStart + time + aheadMs);
    // A fault may hide the end of the task, which then looks as if it was cut off.
    if (touches(this.faults, beganAt, at + 1_000))
      return leftMs(Math.min(at, stoppedAt)) < -closeMs ? 'no' : 'perhaps';
    if (isDone || leftMs(at) < -closeMs) return 'no';
    return at >= stoppedAt && leftMs(at) > closeMs ? 'certainly' : 'perhaps';
  }

  /** Returns the number of tasks that still worked when another one started. */
  #checkOverlaps(): number {
    let count = 0;
    for (const [at, call] of this.calls.entries()) {
      const { host, beganAt, overAt = host.killedAt ?? Infinity } = call;
      const next = this.calls[at + 1];
      if (next === undefined || next.beganAt >= overAt) continue;
      count++;
      const what = JSON.stringify({ call, next });
      assert.ok(
        touches(this.separations, beganAt, next.beganAt),
        `two tasks work at once: ${what}`,
      );
      // The old process writes the mark, and compares two clocks.
      const end = Math.max(
        overAt,
        ...this.faults.filter(({ from }) => from <= overAt).map(({ to }) => to),
      );
      const canMark =
        (host.stoppedAt ?? host.killedAt ?? Infinity) > end + 1_000 &&
        !this.faults.some(({ from }) => from > overAt && from < end + 1_000) &&
        this.calls
          .filter((one) => one.beganAt > beganAt && one.beganAt < overAt)
          .every((one) => one.beganAt + one.host.aheadMs < overAt + host.aheadMs);
      if (!canMark || call.scheduledAt <= this.#restoredAt) continue;
      const result = this.#results.get(call.scheduledAt) ?? {};
      assert.ok('hasOverlapped' in result, `the history hides an overlap: ${what}`);
    }
    return count;
  }

  #wasReported(time: number): boolean {
    return this.errors.some((error) =>
      (error as Partial<MissedRunError>).scheduledAt?.some((one) => one.getTime() === time),
    );
  }
}

function shown(ms: number): string {
  return new Date(ms).toISOString().slice(11, 19);
}
