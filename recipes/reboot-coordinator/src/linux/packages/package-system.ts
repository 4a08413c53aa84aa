import type { InstallResult, PendingUpdates } from '../../agent/host.ts';
import type { Job, JobResult } from './detached-job.ts';

/** The state of the packages after an installation, each as `name=version`. */
export interface InstallOutcome {
  /** The requested packages of which the host still has an older version; undefined if unknown. */
  readonly missing: readonly string[] | undefined;
  readonly blockedPackages: readonly string[];
}

/** The part of an installer that differs between systems. */
export interface PackageSystem {
  /** Where its packages are recorded. By default, the first database that has any. */
  readonly database?: 'rpm' | undefined;
  /** Refreshes the package lists from the repositories. @returns the error, if any. */
  refresh(signal: AbortSignal): Promise<string | undefined>;
  /**
   * Returns when the files behind `list` last changed, in milliseconds since 1970; 0 if unknown.
   */
  changedAt(): Promise<number>;
  /** Downloads the updates, skipping the blocked packages (given as `name=version`) if possible. */
  list(blockedPackages: readonly string[], signal: AbortSignal): Promise<PendingUpdates>;
  /** Returns how to repair an interrupted installation that the last `list` found, if any. */
  whyUnfinished?(): string | undefined;
  /**
   * Returns the program that installs the listed packages, and its extra environment variables.
   * @throws Error
   */
  installation(packages: readonly string[], blockedPackages: readonly string[]): Promise<Job>;
  resultOf(end: JobResult, outcome: InstallOutcome, signal: AbortSignal): Promise<InstallResult>;
}

/** The timeout for listing updates, which includes downloading them. */
export const listMsMax = 30 * 60_000;
export const listBytesMax = 4 * 1024 * 1024;

/** Returns the first part of `name=version`. */
export function packageName(one: string): string {
  return one.replace(/=.*/s, '');
}

export function jobExitText({ code, outputTail }: JobResult): string {
  return `${code === undefined ? 'it was killed' : `exit code ${code}`}: ${outputTail}`;
}
