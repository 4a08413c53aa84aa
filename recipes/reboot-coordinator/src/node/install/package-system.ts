import type { InstallResult, PendingUpdates } from '../../agent/host.ts';
import type { Job, JobEnd } from './detached-job.ts';

/** What an installation was to bring, and what to leave out, each as `name=version`. */
export interface Selection {
  readonly packages: readonly string[];
  readonly stopped: readonly string[];
}

/** The part of an installer that differs between systems. */
export interface PackageSystem {
  /** Set if an installation brings only what the last `refresh` has found. Otherwise the list can change at any time. */
  readonly hasOwnLists?: true;
  /** Asks the repositories for updates. @returns why that has failed. */
  refresh(signal: AbortSignal): Promise<string | undefined>;
  /** Returns when the files behind `list` last changed, in milliseconds since 1970; 0 if unknown. */
  changedAt(): Promise<number>;
  /** Downloads the updates. Leaves out the stopped packages, each as `name=version`, if it can. */
  list(stopped: readonly string[], signal: AbortSignal): Promise<PendingUpdates>;
  /** Returns the program that installs them, and its additional variables. @throws Error */
  installation(stopped: readonly string[], signal: AbortSignal): Promise<Job>;
  resultOf(end: JobEnd, selection: Selection, signal: AbortSignal): Promise<InstallResult>;
}

/** A download may take long. */
export const listMsMax = 30 * 60_000;
export const listBytesMax = 4 * 1024 * 1024;

export function endText({ code, lastWords }: JobEnd): string {
  return `${code === undefined ? 'it was killed' : `exit code ${code}`}: ${lastWords}`;
}
