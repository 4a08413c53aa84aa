import { DeadlineError } from '@lockstep/client';
import { Run, withLimit } from '@lockstep/locks/internal';
import type { ScheduledRun, ScheduledTask } from './job-run.ts';
import { isStopReason } from './running.ts';
import type { Term } from './term.ts';

export interface CallEnd {
  /** `interrupted`: the task has thrown the reason of the stop. `abandoned`: it still runs, a TTL after `maxMs`. */
  readonly how: 'succeeded' | 'failed' | 'interrupted' | 'abandoned';
  readonly error?: unknown;
}

interface Callee {
  readonly name: string;
  readonly task: ScheduledTask;
  readonly maxMs: number | undefined;
}

/** Calls the task of a job once, with its time limit. Never rejects. */
export async function callTask(
  { name, task, maxMs }: Callee,
  term: Term,
  run: Omit<ScheduledRun, 'stop'>,
  jobStop: AbortSignal,
): Promise<CallEnd> {
  const stop = new AbortController();
  const signal = AbortSignal.any([stop.signal, jobStop]);
  const call = async (): Promise<CallEnd> => {
    try {
      await Run.awaitPart(() => task(term, { ...run, stop: signal }));
      return { how: 'succeeded' };
    } catch (error) {
      return { how: isStopReason(error, jobStop) ? 'interrupted' : 'failed', error };
    }
  };
  if (maxMs === undefined) return call();
  const what = `run ${run.number} of ${JSON.stringify(name)} did not end within ${maxMs} ms`;
  const late = new DeadlineError(what);
  try {
    const end = await withLimit(call(), { lock: term, maxMs, stop, late });
    // A task that returns when it must stop may not have done its work.
    const isCutShort = end.how === 'succeeded' || isStopReason(end.error, stop.signal);
    return stop.signal.aborted && isCutShort ? { how: 'failed', error: late } : end;
  } catch {
    const error = new DeadlineError(
      `${what}, and ignores its signal stop: it loses the leadership, and may overlap with the next run`,
    );
    return { how: 'abandoned', error };
  }
}
