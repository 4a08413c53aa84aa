import { type Context, printableText, UsageError, verb } from '../shell/index.ts';
import { type ApplyOptions, applyOptions, checkApplyOptions, guardHelp } from './apply-options.ts';
import { erase } from './erase.ts';
import { exportVerb } from './export.ts';
import { history } from './history.ts';
import { importVerb } from './import.ts';
import { revert } from './revert.ts';
import { schema } from './schema.ts';

const copyHelp = `
A missing "/" at the end of FROM and TO is added, except with --exact. Keys with a lease and the
records of jobs, semaphores and reboots belong to running programs, and stay as they are. Values
keep their types, and a new folder gets the schema.
${guardHelp}`;

export const configurationVerbs = [
  importVerb,
  exportVerb,
  history,
  erase,
  revert,
  verb({
    usage: 'copy <from> <to>',
    summary: 'copy keys to another prefix',
    place: 'extras',
    description:
      'Shows how the keys with the prefix TO differ from those with the prefix FROM, and ' +
      'writes the differences after a confirmation.',
    options: {
      '--exact': 'copy only the key FROM, to the key TO',
      '--delete': 'delete keys below TO that FROM does not have',
      ...applyOptions,
    },
    help: copyHelp,
    examples: `
lockstep put staging/color blue
# show what production would get, and copy it
lockstep copy staging/ production/ --dry-run
lockstep copy staging/ production/ --yes`,
    run: (context, given) =>
      copy(context, given, { renames: false, deletes: given.delete === true }),
  }),
  verb({
    usage: 'rename <from> <to>',
    summary: 'rename a key, or the prefix of keys',
    place: 'extras',
    description:
      'Shows the keys with the prefix FROM and their new names with the prefix TO, and renames ' +
      'them after a confirmation.',
    options: {
      '--exact': 'rename only the key FROM, to the key TO',
      ...applyOptions,
    },
    help: copyHelp,
    examples: `
lockstep put feature/beta on
lockstep rename feature/beta feature/search --exact --yes
lockstep rename feature/ switches/ --yes`,
    run: (context, given) => copy(context, given, { renames: true, deletes: false }),
  }),
  schema,
];

async function copy(
  context: Context,
  given: ApplyOptions & { readonly from: string; readonly to: string; readonly exact?: boolean },
  how: { readonly renames: boolean; readonly deletes: boolean },
): Promise<number> {
  checkApplyOptions(given);
  const { deniedAmong, folderPrefix } = await import('@lockstep/client/internal');
  const { overlap } = await import('@lockstep/editing');
  const { copyComparison } = await import('@lockstep/editing/moves');
  const { apply } = await import('./apply.ts');
  const { exact = false } = given;
  const [from, to] = [given.from, given.to].map((one) => (exact ? one : folderPrefix(one)));
  if (from === undefined || to === undefined || overlap(from, to, exact)) {
    throw new UsageError(`"${given.from}" and "${given.to}" select the same keys`);
  }
  return apply(context, given, async (client, note) => {
    const key = given.from;
    const mayBeKey = key !== from && (await deniedAmong(client, [key])).length === 0;
    if (mayBeKey && (await client.range(key, { countOnly: true })).count > 0)
      note(printableText(`this selects the folder ${from}; for the key ${key}, add --exact`));
    return copyComparison(client, { from, to, exact, ...how, note });
  });
}
