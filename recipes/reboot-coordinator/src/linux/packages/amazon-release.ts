/** Amazon Linux pins its repositories to a release, and publishes updates only in newer ones. */

import { compareLikeRpm } from '../../policy/version-order.ts';
import { textOf } from '../../system/host-files.ts';
import { osRelease } from '../../system/os-release.ts';
import { type CommandResult, failureOf } from '../../system/shell-command.ts';

const pinFile = '/etc/dnf/vars/releasever';

type Run = (words: readonly string[]) => Promise<CommandResult>;

/**
 * Returns the newest release, if this is a pinned Amazon Linux host.
 * @param dnf the command, with a cache that the host's updates don't use.
 * @throws Error if that cannot be determined.
 */
export async function latestAmazonRelease(
  run: Run,
  dnf: readonly string[],
): Promise<string | undefined> {
  const isAmazon = (await osRelease('/')).ID === 'amzn';
  if (!isAmazon || (await readPin()) === 'latest') return undefined;
  return releaseFrom(run, [
    ...dnf,
    '--quiet',
    '--releasever=latest',
    '--refresh',
    // Other vendors' repositories may have no such release.
    '--setopt=*.skip_if_unavailable=1',
    // dnf 5 spells "all" as "*".
    '--setopt=disable_excludes=all,*',
    'repoquery',
  ]);
}

/** Says that the host is pinned to an older release than `latest`, if it is. @throws Error */
export async function newerReleaseText(
  run: Run,
  latest: string | undefined,
): Promise<string | undefined> {
  if (latest === undefined) return undefined;
  const pinned = (await readPin()) || (await releaseFrom(run, ['rpm', '-q']));
  if (pinned === 'latest' || compareLikeRpm(latest, pinned) <= 0) return undefined;
  return `Amazon Linux ${latest} is available, but this host is pinned to ${pinned}; to roll it out, run: echo ${latest} >${pinFile}`;
}

async function readPin(): Promise<string> {
  return (await textOf('/', pinFile)).trim();
}

async function releaseFrom(run: Run, query: readonly string[]): Promise<string> {
  const end = await run([...query, '--qf=%{version}\\n', 'system-release']);
  const version = end.output
    .match(/^\d[\d.]*$/gm)
    ?.sort(compareLikeRpm)
    .at(-1);
  if (end.code === 0 && version !== undefined) return version;
  throw new Error(`cannot tell whether Amazon Linux has a newer release: ${failureOf(end)}`);
}
