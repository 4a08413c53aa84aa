import { type CallOptions, type Client, op } from '@lockstep/client';
import { checkedCall, checkedClient, invalid } from '@lockstep/client/internal';
import { noNewKeys } from '@lockstep/locks/internal';
import { readCandidates } from '../candidate-queue.ts';
import { ElectionKeys } from '../keys.ts';
import { commandSuffix } from './crontab-runs.ts';
import { pauseSuffix } from './job-pause.ts';
import { recordSuffix } from './job-record-format.ts';
import { jobExists, jobsNamed } from './job-status.ts';

/**
 * Deletes the record of a job that no process runs anymore, including its history and any pause. A
 * cron command with the same name is kept, because there is no way to tell whether it is still in a
 * crontab.
 * @throws InvalidError if there is no such job or a process is still running it, or any write
 * error.
 */
export async function removeJob(
  client: Client,
  name: string,
  call: CallOptions = {},
): Promise<void> {
  checkedClient('removeJob()', client);
  checkedCall('removeJob()', call);
  const keys = new ElectionKeys(name, 'job');
  const shown = JSON.stringify(name);
  for (;;) {
    const { kvs } = await client.range(
      { prefix: keys.candidates },
      { ...call, keysOnly: true, sortTarget: 'create', sortOrder: 'descend', limit: 1 },
    );
    const [job, command] = await jobsNamed(client, name, call);
    const crontabHint = ` (to clear only the history of its crontab runs, delete the key ${name}${commandSuffix})`;
    const inUse = `a process is still running the job ${shown}; remove the job from that program first${command ? crontabHint : ''}`;
    const isCommand = job.schedule?.kind === 'command';
    if (job.lastRun?.state === 'running') throw invalid(inUse);
    if (!isCommand && (await readCandidates(client, keys, call)).candidates.length > 0)
      throw invalid(inUse);
    if (!jobExists(job) && job.pause === undefined) throw invalid(`there is no job ${shown}`);
    const suffixes = isCommand ? [commandSuffix] : [recordSuffix, pauseSuffix];
    const { succeeded } = await client
      .txn()
      .if(noNewKeys(keys.candidates, kvs))
      .do(...suffixes.map((suffix) => op.delete(name + suffix)))
      .commit(call);
    if (succeeded) return;
  }
}
