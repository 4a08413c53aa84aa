import { AmbiguousError, type Client, compare, DeadlineError, op, Session } from '@lockstep/client';
import {
  checkedClient,
  checkedOptions,
  messageOf,
  type OptionRules,
  optionRule as rule,
} from '@lockstep/client/internal';
import { WaitDeadline } from '@lockstep/locks/internal';
import { ElectionKeys } from '../keys.ts';
import { claimText } from './job-problems.ts';
import { inspectJob } from './job-status.ts';
import { answerIn, requestsPrefixOf, type StartedRun } from './run-requests.ts';

export interface RunNowOptions {
  /** The maximum time to wait for the run to start, in milliseconds. Default: 10 seconds. */
  readonly timeoutMs?: number | undefined;
  /** Cancels the request. */
  readonly signal?: AbortSignal | undefined;
}

const timeoutMsDefault = 10_000;
const optionRules: OptionRules<RunNowOptions> = {
  timeoutMs: rule.orText(rule.ms),
  signal: rule.signal,
};

/**
 * Requests an extra run from the leader of the {@link PeriodicJob} with this name, without changing
 * the schedule. The run starts immediately, or as soon as the run in progress finishes. Resolves
 * once the run has started; use {@link inspectJob} to get its result.
 *
 * If a failed run is waiting to be retried, that retry starts immediately instead. If a scheduled
 * run directly follows the run in progress, it takes the place of the extra run.
 * @throws DeadlineError if the run could not start in time because there is no leader, another run
 * is in progress, or the leader doesn't respond. The request is then canceled.
 * @throws AmbiguousError if it is unknown whether the run started.
 * @throws InvalidError, the signal's reason, or any write error.
 */
export async function runJobNow(
  client: Client,
  name: string,
  options: RunNowOptions = {},
): Promise<StartedRun> {
  checkedClient('runJobNow()', client);
  const { timeoutMs = timeoutMsDefault, signal } = checkedOptions('runNow()', options, optionRules);
  const { name: checked } = new ElectionKeys(name, 'job');
  signal?.throwIfAborted();
  // Attach the request to a session, so that the store deletes it if this process dies.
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
    const why = await explainNoStart(client, checked);
    throw new DeadlineError(
      `${what} could not start within ${timeoutMs} ms, so the request was canceled: ${why}`,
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
        `the run may have started because the request could not be canceled: ${why}`,
        error,
      );
    });
  if (succeeded) return undefined;
  const [{ kv }] = results;
  const run = kv === undefined ? undefined : answerIn(kv);
  if (run !== undefined) return run;
  throw new AmbiguousError(
    `the request ${key} was deleted or its lease expired, so it is unknown whether the run started`,
  );
}

/** Returns why the leader has not started a run. */
async function explainNoStart(client: Client, name: string): Promise<string> {
  const { leader, lastRun, blockedBy } = await inspectJob(client, name);
  if (blockedBy !== undefined) return claimText(blockedBy);
  if (leader === undefined) return 'no process is running this job';
  if (lastRun?.state === 'running') return `run ${lastRun.number} is still in progress`;
  const by = leader.identity === '' ? '' : ` ${JSON.stringify(leader.identity)}`;
  return `the leader${by} did not respond`;
}
