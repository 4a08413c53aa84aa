/** Runs a job's terms in the campaign loop. */
import type { Candidacy } from '../candidacy.ts';
import { type LeaderTask, type RunOptions, runTerms } from '../leader-loop.ts';
import { joinSharedSession } from '../session-handle.ts';
import type { Term } from '../term.ts';
import { campaignPaceOf } from './campaign-pace.ts';
import type { Replica } from './job-runner.ts';

/** Resolves when the replica has ended or its client is closing. */
export function leadJob(
  candidacy: Candidacy<string>,
  { reports, ended }: Replica,
  lead: LeaderTask<string>,
  options: Omit<RunOptions, 'onError'>,
): Promise<void> {
  const { client } = candidacy;
  const campaign = (signal: AbortSignal, onPermitted: () => void): Promise<Term> => {
    const onBlocked = (): void => {
      reports.storeResponded();
      onPermitted();
    };
    const method = { openSession: joinSharedSession, onBlocked, pace: campaignPaceOf(client) };
    return candidacy.campaign({ signal }, method);
  };
  const onError = (error: unknown): void => reports.error(error);
  return candidacy.runExclusively(async () => {
    // Campaign again after a resignation or a transfer, which ends the loop.
    do await runTerms(client, { campaign }, lead, { ...options, signal: ended, onError });
    while (!ended.aborted && !client.closing.aborted);
  });
}
