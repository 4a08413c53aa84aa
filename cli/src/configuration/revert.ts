import { UsageError, verb, wholeNumber } from '../shell/index.ts';
import { applyOptions, checkApplyOptions, guardHelp } from './apply-options.ts';
import { pastTime } from './moment.ts';
import type { Past } from './revert-keys.ts';

export const revert = verb({
  usage: 'revert <prefix>',
  summary: 'reset keys to an earlier revision',
  description:
    'Shows how the keys with a prefix differ from an earlier revision, and writes the old ' +
    'values after a confirmation. Keys that were created since are deleted.',
  options: {
    '--rev <revision>': 'revision to return to',
    '--at <time>': 'time to return to: 2h (ago), 17:00, "yesterday 17:00" or 2026-01-31T17:00',
    '--change <revision>': 'undo only the change with this revision, or revisions such as 7-9,12',
    '--exact': 'select only the key PREFIX',
    '--partial': 'if the store no longer knows all keys of that time, reset the known ones',
    '--all-keys': 'permit --yes with an empty prefix',
    ...applyOptions,
  },
  help: `
To find a revision, print the earlier changes: lockstep history PREFIX --prefix
--at takes the times of the members' clocks, which "lockstep history" shows.
A missing "/" at the end of PREFIX is added if that folder has keys, or had them then. Otherwise
PREFIX is the key of that name. Without such a key, it is the start of key names, and selects no
other folder. Keys with a lease stay as they are, and a deleted key that had a lease is not created
again. The records of jobs, semaphores and reboots also stay as they are, unless you select one with
--exact.

To reset the records of reboots, you can also name reboot/ or one of its folders. --change also
resets a schema that the change has set or moved. If the types of that time are lost, --partial
gives the values the oldest known types.
${guardHelp}`,
  examples: `
# show what has changed since revision 1, and undo it
lockstep revert config/ --rev 1 --dry-run
lockstep revert config/ --rev 1 --yes
# the values of 2 hours ago
lockstep revert config/ --at 2h --dry-run`,
  async run(context, { prefix, rev, at, change, exact = false, partial = false, ...options }) {
    checkApplyOptions(options);
    const past = pastOf(rev, at, change);
    if (prefix === '' && change === undefined && options.yes === true && options.allKeys !== true)
      throw new UsageError(
        'the prefix is empty, so all keys of the store would be reset; if you mean that, add --all-keys',
      );
    const { revertKeys } = await import('./revert-keys.ts');
    return revertKeys(context, prefix, { ...past, exact, isPartial: partial }, options);
  },
});

function pastOf(rev: string | undefined, at: string | undefined, change: string | undefined): Past {
  if ([rev, at, change].filter((one) => one !== undefined).length !== 1) {
    throw new UsageError('set one of --rev, --at and --change');
  }
  if (at !== undefined) return { moment: pastTime(at, '--at', new Date()) };
  if (change === undefined) return { moment: wholeNumber(rev, '--rev', 1) };
  let least = 2;
  const runs = change.split(',').map((run) => {
    const [, from = run, to = from] = /^(\d+)-(\d+)$/.exec(run) ?? [];
    const first = wholeNumber(from, '--change', least);
    const last = wholeNumber(to, 'the end of --change', first);
    least = last + 1;
    return { first, last };
  });
  const isOwn = (revision: number): boolean =>
    runs.some(({ first, last }) => first <= revision && revision <= last);
  return {
    moment: (runs[0]?.first ?? 2) - 1,
    until: least - 1,
    isOwn: runs.length > 1 ? isOwn : undefined,
  };
}
