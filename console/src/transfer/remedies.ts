import { isRemediable, type Remedy } from '@lockstep/editing';
import type { BulkOperation } from './bulk-comparisons.ts';

export const deleteOthersLabel = 'Delete keys that are not in the source';
export const upcaseLabel = 'Write db/host as DB_HOST';

const advice: Readonly<Record<Remedy['kind'], string>> = {
  'delete-others': 'delete the old one first',
  'use-json': 'export JSON or YAML instead',
  'permit-variable': 'export JSON or YAML instead',
  upcase: `select “${upcaseLabel}”`,
  'see-history': 'open a key to see its history',
};

/** Replaces the CLI's advice in an error with the console's. Other errors are returned as they are. */
export function withConsoleAdvice<Failure>(error: Failure, job?: BulkOperation): Failure | Error {
  if (!isRemediable(error)) return error;
  const { kind } = error.remedy;
  const option = kind === 'delete-others' ? deleteOptionOf(job) : undefined;
  const text = option === undefined ? advice[kind] : `to replace the old one, select ${option}`;
  return new Error(`${error.fault}; ${text}`);
}

function deleteOptionOf(job: BulkOperation | undefined): string | undefined {
  if (job?.kind === 'import') return 'Delete';
  return job?.kind === 'copy' && !job.exact ? `“${deleteOthersLabel}”` : undefined;
}
