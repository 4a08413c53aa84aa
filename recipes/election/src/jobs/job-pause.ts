import { type CallOptions, type Client, compare, type KeyValue, op } from '@lockstep/client';
import { checkedCall, checkedClient, invalid, processName } from '@lockstep/client/internal';
import { objectIn } from '@lockstep/locks/internal';
import { readCandidates } from '../candidate-queue.ts';
import { ElectionKeys } from '../keys.ts';
import { encodeResumedRecord, numberIn, recordSuffix } from './job-record-format.ts';

export interface JobPause {
  /** Who paused the job. By default, this is a hostname and process ID. */
  readonly by: string;
  /**
   * When the job was paused, according to that process's wall clock. Undefined if another program
   * wrote the key.
   */
  readonly at: Date | undefined;
  /** Present if a reason was given. */
  readonly reason?: string;
}

/** Appended to a job's name to form the key that exists while it is paused. */
export const pauseSuffix = '.job-pause';

/**
 * Pauses a job on all replicas, so no scheduled run or retry starts until {@link resumeJob} is
 * called. A run in progress continues, and `runNow` still works. If the job is already paused, the
 * existing pause is kept.
 * @param options `by` records who paused the job (default: this host and process ID), and `reason`
 * records why.
 * @throws InvalidError if there is no such job, or any write error.
 */
export async function pauseJob(
  client: Client,
  name: string,
  options: CallOptions & {
    readonly by?: string | undefined;
    readonly reason?: string | undefined;
  } = {},
): Promise<JobPause> {
  checkedClient('pauseJob()', client);
  checkedCall('pauseJob()', options);
  const { by = processName(), reason, ...call } = options ?? {};
  await requireJob(client, name, call);
  const key = name + pauseSuffix;
  const value = JSON.stringify({ pausedBy: by, pausedAt: client.clock.wall(), reason });
  const { results } = await client.txn(
    {
      success: [
        op.txn({ compare: [compare.missing(key)], success: [op.put(key, value)] }),
        op.get(key),
      ],
    },
    call,
  );
  return pauseIn(results[1]?.kv);
}

/**
 * Resumes a paused job. Runs that were due during the pause are not made up later.
 * @returns false if the job was not paused.
 * @throws InvalidError if there is no such job, or any write error.
 */
export async function resumeJob(
  client: Client,
  name: string,
  call: CallOptions = {},
): Promise<boolean> {
  checkedClient('resumeJob()', client);
  checkedCall('resumeJob()', call);
  await requireJob(client, name, call);
  const [pauseKey, recordKey] = [name + pauseSuffix, name + recordSuffix];
  for (;;) {
    const { results } = await client.txn({ success: [op.get(pauseKey), op.get(recordKey)] }, call);
    const [paused, record] = results.map((result) => result?.kv);
    if (paused === undefined) return false;
    // Store the pause's start and end in the record, because no leader may have seen it, and the
    // next one may start much later.
    const ended = record && encodeResumedRecord(record, startOfPause(paused), client.clock.wall());
    const { succeeded } = await client
      .txn()
      .if(
        compare.modRevision(pauseKey, '=', paused.modRevision),
        compare.modRevision(recordKey, '=', record?.modRevision ?? 0),
      )
      .do(op.delete(pauseKey), ...(ended ? [op.put(recordKey, ended)] : []))
      .commit(call);
    if (succeeded) return true;
  }
}

async function requireJob(client: Client, name: string, call: CallOptions): Promise<void> {
  const queue = await readCandidates(client, new ElectionKeys(name, 'job'), call, [
    name + recordSuffix,
    name + pauseSuffix,
  ]);
  if (queue.candidates.length > 0 || queue.also.some(Boolean)) return;
  throw invalid(`there is no job ${JSON.stringify(name)}`);
}

/** Returns when the job was paused, in Unix milliseconds, or 0 if another program wrote the key. */
export function startOfPause(kv: KeyValue): number {
  return numberIn(objectIn(kv).pausedAt) ?? 0;
}

export function pauseIn(kv: KeyValue | undefined): JobPause {
  const { pausedBy, pausedAt, reason } = kv === undefined ? {} : objectIn(kv);
  const at = numberIn(pausedAt);
  return {
    by: typeof pausedBy === 'string' ? pausedBy : '',
    at: at === undefined ? undefined : new Date(at),
    ...(typeof reason === 'string' && reason !== '' && { reason }),
  };
}
