/**
 * Records in the job history that a task overlapped with a later one, which leases cannot prevent.
 */
import { type Client, compare, op, pause } from '@lockstep/client';
import { LinkedController } from '@lockstep/client/internal';
import type { JobKeyReader } from './job-key-reader.ts';
import { type Attempt, withOverlap } from './job-record.ts';
import { encodeJobRecord, recordSuffix } from './job-record-format.ts';

/** A running task whose process has lost leadership. */
interface DeposedTask {
  readonly run: Attempt;
  /** Aborts when the task has returned or thrown. Its reason is that time, by the wall clock. */
  readonly over: AbortSignal;
}

interface Dependencies {
  readonly client: Client;
  readonly name: string;
  readonly feed: JobKeyReader;
  /** Aborts when this process no longer takes part in the job. */
  readonly ended: AbortSignal;
}

const retryMs = 1_000;

/**
 * Watches the record while the task runs, because its process may die before it finishes.
 * @returns whether a later attempt started in that time. Never rejects.
 */
export async function watchForOverlap(
  { client, name, feed, ended }: Dependencies,
  { run, over }: DeposedTask,
): Promise<boolean> {
  const key = name + recordSuffix;
  const left = new LinkedController(ended, client.closing);
  const either = new LinkedController(left.signal, over);
  try {
    for (;;) {
      const isFinalCheck = either.signal.aborted;
      try {
        const keys = await feed.read({});
        const record = withOverlap(keys.record, run, over.aborted ? over.reason : Infinity);
        if (record === undefined) {
          if (isFinalCheck) return false;
          await feed.wait(keys, Infinity, either.signal);
          continue;
        }
        const { succeeded } = await client
          .txn()
          .if(compare.modRevision(key, '=', keys.recordRevision))
          .do(op.put(key, encodeJobRecord(record)))
          .commit();
        if (succeeded) return true;
      } catch {
        // Retry silently. The election loop already reports the outage.
        if (left.signal.aborted) return false;
        await pause(client.clock, retryMs, left.signal);
      }
    }
  } finally {
    left.unlink();
    either.unlink();
  }
}
