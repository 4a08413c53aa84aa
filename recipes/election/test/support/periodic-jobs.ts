import type { Client } from '@lockstep/client';
import type { JobContext, PeriodicJob } from '@lockstep/election';
import type { TestCluster } from '@lockstep/server/testing';
import type { Ends } from '../../../../test/support/contests/contest.ts';
import { clientOf, present, type Version } from '../../../../test/support/versions.ts';
import type { ContextTask } from '../../src/jobs/task-types.ts';

export interface Start {
  readonly by: string;
  readonly at: number;
  readonly run: JobContext;
}

/** Joins a periodic job and records each start. */
export function join(
  ends: Ends,
  cluster: TestCluster,
  made: {
    readonly by: string;
    readonly starts: Start[];
    readonly version?: Version;
    readonly client?: Client;
    readonly everyMs?: number;
    readonly errors?: unknown[];
    readonly task?: ContextTask;
  },
): { readonly job: PeriodicJob; readonly running: Promise<void>; stop(): void } {
  const { by, starts, version = present, everyMs = 60_000, errors = [], task } = made;
  const { client = clientOf(cluster, version) } = made;
  const job = new version.election.PeriodicJob(client, 'nightly', {
    everyMs,
    identity: by,
    task: async (run) => {
      starts.push({ by, at: cluster.now, run });
      await task?.(run);
    },
  });
  const end = new AbortController();
  ends.after(() => end.abort());
  const running = job.run({ signal: end.signal, onError: (error) => errors.push(error) });
  running.catch(() => {});
  return { job, running, stop: () => end.abort() };
}

/** Returns the milliseconds between starts. */
export function gaps(starts: readonly Start[]): number[] {
  return starts.slice(1).map(({ at }, before) => at - (starts[before]?.at ?? 0));
}
