import { DeadlineError } from '@lockstep/client';
import { keepOpen, LinkedController } from '@lockstep/client/internal';
import { Run, runsOf, withLimit } from '@lockstep/locks/internal';
import { isStopReason } from '../running.ts';
import type { Term } from '../term.ts';
import type { ScheduledRun, ScheduledTask } from './job-run.ts';

/**
 * `interrupted`: the task has thrown the reason for which the job or the term has ended.
 * `done late`: it blocked the event loop beyond `maxMs`, and returned before its signal aborted.
 */
export type CallEnd =
  | { readonly state: 'succeeded'; readonly wasStopped: boolean }
  | { readonly state: 'failed' | 'interrupted' | 'done late'; readonly error: unknown };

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
  const linked = new LinkedController(stop.signal, jobStop);
  const { signal } = linked;
  const { client } = term.session;
  const what = `run ${run.number} of ${JSON.stringify(name)}`;
  const around = runsOf(client);
  const isCaller = (): boolean => around.some((one) => one.awaitsCaller());
  const finish = keepOpen(client, isCaller, undefined, () => what);
  const call = async (): Promise<CallEnd> => {
    try {
      term.beginTask(signal);
      await Run.awaitPart(() => task(term, { ...run, stop: signal }));
      return { state: 'succeeded', wasStopped: signal.aborted };
    } catch (error) {
      return { state: isStopReason(error, jobStop) ? 'interrupted' : 'failed', error };
    } finally {
      linked.unlink();
      finish();
    }
  };
  if (maxMs === undefined) return call();
  const tooLong = `${what} did not end within ${maxMs} ms`;
  const late = new DeadlineError(tooLong, undefined, 'task');
  const { clock } = client;
  const beganMs = clock.now();
  try {
    const end = await withLimit(call(), { lock: term, maxMs, stop, late });
    if (end.state === 'succeeded' && !stop.signal.aborted && clock.now() - beganMs > maxMs)
      return { state: 'done late', error: late };
    // A task that returns when it must stop may not have done its work.
    const isCutShort = end.state === 'succeeded' || isStopReason(end.error, stop.signal);
    return stop.signal.aborted && isCutShort ? { state: 'failed', error: late } : end;
  } catch {
    finish();
    const error = new DeadlineError(
      `${tooLong}, and ignores its signal stop: it loses the leadership, and may overlap with the next run`,
      undefined,
      'task',
    );
    return { state: 'failed', error };
  }
}
