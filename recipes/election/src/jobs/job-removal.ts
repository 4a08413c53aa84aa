import { type CallOptions, type Client, op } from '@lockstep/client';
import { invalid } from '@lockstep/client/internal';
import { noNewKeys } from '@lockstep/locks/internal';
import { readCandidates } from '../candidate-queue.ts';
import { ElectionKeys } from '../keys.ts';
import { commandSuffix } from './command-runs.ts';
import { pauseSuffix } from './job-pause.ts';
import { recordSuffix } from './job-record-format.ts';
import { jobExists, jobsNamed } from './job-status.ts';

/**
 * Deletes the record of a job that no program runs any more, with its history and its pause.
 * A command under cron with the same name stays, because nothing tells whether a crontab still has it.
 * @throws InvalidError if there is no such job, or a process still runs it; any error of a write.
 */
export async function removeJob(
  client: Client,
  name: string,
  call: CallOptions = {},
): Promise<void> {
  const keys = new ElectionKeys(name, 'job');
  const shown = JSON.stringify(name);
  for (;;) {
    const { kvs } = await client.range(
      { prefix: keys.candidates },
      { ...call, keysOnly: true, sortTarget: 'create', sortOrder: 'descend', limit: 1 },
    );
    const [job, command] = await jobsNamed(client, name, call);
    const ofCommand = `; to forget only its runs under cron, delete the key ${name}${commandSuffix}`;
    const inUse = `a process still runs the job ${shown}; remove the job from its program first${command ? ofCommand : ''}`;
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
