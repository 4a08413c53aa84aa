import { AmbiguousError, type Client, compare, DeadlineError, op, Session } from '@lockstep/client';
import {
  checkedOptions,
  messageOf,
  type OptionRules,
  optionRule as rule,
} from '@lockstep/client/internal';
import { WaitDeadline } from '@lockstep/locks/internal';
import { ElectionKeys } from '../keys.ts';
import { inspectJob } from './job-status.ts';
import { answerIn, requestsPrefixOf, type StartedRun } from './run-requests.ts';

export interface RunNowOptions {
  /** The maximum time in milliseconds until the run starts. Default: 10 seconds. */
  readonly timeoutMs?: number | undefined;
  /** Withdraws the request. */
  readonly signal?: AbortSignal | undefined;
}

const timeoutMsDefault = 10_000;
const optionRules: OptionRules<RunNowOptions> = {
  timeoutMs: rule.orText(rule.ms),
  signal: rule.signal,
};

/**
 * Asks the leader of the {@link PeriodicJob} with this name for one run, at once or when the run in progress has finished. The
 * schedule does not change. A failed run that waits for its retry is retried at once instead.
 * A scheduled run that directly follows the run in progress takes the place of the extra run.
 * Resolves when the run has started; {@link inspectJob} returns how it ended.
 * @throws DeadlineError if the run could not start in time, because there is no leader, another run is in progress, or the leader
 * has an earlier version: the request is then withdrawn. The signal's reason. AmbiguousError if it is unknown whether the run has
 * started. InvalidError, or any error of a write.
 */
export async function runJobNow(
  client: Client,
  name: string,
  options: RunNowOptions = {},
): Promise<StartedRun> {
  const { timeoutMs = timeoutMsDefault, signal } = checkedOptions('runNow()', options, optionRules);
  const { name: checked } = new ElectionKeys(name, 'job');
  signal?.throwIfAborted();
  // The store deletes the request when this process ends.
  const session = await Session.open(client, { signal });
  const what = `a run of ${JSON.stringify(checked)}`;
  const deadline = new WaitDeadline(session, { signal, timeoutMs, what });
  try {
    const key = requestsPrefixOf(checked) + session.leaseId;
    const { header } = await client.put(key, '{}', { lease: session.leaseId });
    const failure = await untilAnswered(client, key, deadline.signal);
    const run = await withdraw(client, key, header.revision);
    if (run !== undefined) return run;
    if (!(failure instanceof DeadlineError)) throw failure;
    const why = await reasonOf(client, checked);
    throw new DeadlineError(
      `${what} could not start within ${timeoutMs} ms, and is no longer requested: ${why}`,
      undefined,
      'others',
    );
  } finally {
    deadline.stop();
    await session.close();
  }
}

/** Resolves when the request has an answer or was deleted, or with the error that ends the wait. */
async function untilAnswered(client: Client, key: string, signal: AbortSignal): Promise<unknown> {
  try {
    for await (const { type, kv } of client.watch({ key, initial: true, signal })) {
      if (type === 'delete' || answerIn(kv) !== undefined) return undefined;
    }
    return signal.reason;
  } catch (error) {
    return error;
  }
}

/** Deletes the request unless the leader has answered it. Returns the answer. */
async function withdraw(
  client: Client,
  key: string,
  revision: number,
): Promise<StartedRun | undefined> {
  const { succeeded, results } = await client
    .txn()
    .if(compare.modRevision(key, '=', revision))
    .do(op.delete(key))
    .else(op.get(key))
    .commit()
    .catch((error: unknown) => {
      const why = messageOf(error);
      throw new AmbiguousError(
        `the run may have started, because the request could not be withdrawn: ${why}`,
        error,
      );
    });
  if (succeeded) return undefined;
  const [{ kv }] = results;
  const run = kv === undefined ? undefined : answerIn(kv);
  if (run !== undefined) return run;
  throw new AmbiguousError(
    `the request ${key} was deleted or its lease has expired: the run may have started`,
  );
}

/** Returns why the leader has not started a run. */
async function reasonOf(client: Client, name: string): Promise<string> {
  const { leader, lastRun } = await inspectJob(client, name);
  if (leader === undefined) return 'no process leads the job';
  if (lastRun?.state === 'running') return `run ${lastRun.number} is still in progress`;
  const by = leader.identity === '' ? '' : ` ${JSON.stringify(leader.identity)}`;
  return `the leader${by} did not respond; leaders with an earlier version of Lockstep run only as scheduled`;
}
