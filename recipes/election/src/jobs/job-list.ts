import { type CallOptions, type Client, InvalidError } from '@lockstep/client';
import { checkedCall, checkedClient } from '@lockstep/client/internal';
import { LockQueues } from '@lockstep/locks/internal';
import { ElectionKeys } from '../keys.ts';
import { type JobStatus, jobExists, jobsNamed } from './job-status.ts';

/** The number of jobs that are read at the same time. */
const concurrency = 50;

/**
 * Returns the jobs whose names start with a prefix (by default, all jobs), sorted by name. Scans
 * every key under the prefix, but reads values only for jobs. A name appears twice if it has been
 * used both by a `PeriodicJob` and from a crontab.
 * @throws any read error.
 */
export async function listJobs(
  client: Client,
  options: CallOptions & { readonly prefix?: string | undefined } = {},
): Promise<readonly JobStatus[]> {
  checkedClient('listJobs()', client);
  checkedCall('listJobs()', options);
  const { prefix = '', ...call } = options ?? {};
  const queues = new LockQueues();
  for await (const chunk of client.scan({ prefix }, { keysOnly: true, ...call }).chunks())
    for (const kv of chunk) queues.add(kv);
  const jobs = queues
    .list()
    .flatMap(({ name, kind }) => (kind === 'job' && isJobName(name) ? [name] : []));
  const found: JobStatus[] = [];
  for (let at = 0; at < jobs.length; at += concurrency) {
    const some = jobs.slice(at, at + concurrency).map((name) => jobsNamed(client, name, call));
    found.push(...(await Promise.all(some)).flat());
  }
  // Drop false matches, because other programs may use keys that look like a job's.
  return found.filter(jobExists);
}

export function isJobName(name: string): boolean {
  try {
    new ElectionKeys(name, 'job');
    return true;
  } catch (error) {
    if (error instanceof InvalidError) return false;
    throw error;
  }
}
