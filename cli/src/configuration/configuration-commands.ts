import { type Context, defineCommand, printableText, UsageError } from '../framework/index.ts';
import {
  type ApplyOptions,
  applyOptions,
  checkApplyOptions,
  transactionHelp,
} from './apply-options.ts';
import { erase } from './erase.ts';
import { exportCommand } from './export.ts';
import { history } from './history-command.ts';
import { importCommand } from './import.ts';
import { readersCommand } from './readers-command.ts';
import { revert } from './revert.ts';
import { schema } from './schema-commands.ts';

const copyHelp = `
A trailing "/" is added to FROM and TO if missing, except with --exact. Leased keys and job,
semaphore and reboot records belong to running programs and are left untouched. Values keep their
types, and a newly created folder gets the source's schema.
${transactionHelp}`;

export const configurationCommands = [
  importCommand,
  exportCommand,
  readersCommand,
  history,
  erase,
  revert,
  defineCommand({
    usage: 'copy <from> <to>',
    summary: 'copy keys to another prefix',
    place: 'extras',
    description:
      'Shows how the keys under TO differ from the keys under FROM, then writes the differences ' +
      'after you confirm.',
    options: {
      '--exact': 'copy only the single key FROM to the key TO',
      '--delete': 'delete keys under TO that do not exist under FROM',
      ...applyOptions,
    },
    help: copyHelp,
    examples: `
# preview the changes to production, then apply them
lockstep copy staging/ production/ --dry-run
lockstep copy staging/ production/ --yes`,
    run: (context, given) =>
      copy(context, given, { renames: false, deletes: given.delete === true }),
  }),
  defineCommand({
    usage: 'rename <from> <to>',
    summary: 'rename a key or a key prefix',
    place: 'extras',
    description:
      'Shows the keys under FROM and their new names under TO, then renames them after you ' +
      'confirm.',
    options: {
      '--exact': 'rename only the single key FROM to TO',
      ...applyOptions,
    },
    help: copyHelp,
    examples: `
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
  const { deniedAmong, folderPrefix } = await import('@lockstep/config/internal');
  const { overlap } = await import('@lockstep/editing');
  const { copyComparison } = await import('@lockstep/editing/moves');
  const { apply } = await import('./apply-changes.ts');
  const { exact = false } = given;
  const [from, to] = [given.from, given.to].map((one) => (exact ? one : folderPrefix(one)));
  if (from === undefined || to === undefined || overlap(from, to, exact)) {
    throw new UsageError(`"${given.from}" and "${given.to}" select the same keys`);
  }
  return apply(context, given, async (client, note) => {
    const key = given.from;
    const mayBeKey = key !== from && (await deniedAmong(client, [key])).length === 0;
    if (mayBeKey && (await client.range(key, { countOnly: true })).count > 0)
      note(
        printableText(
          `this selects the folder ${from}; to select the key ${key} instead, add --exact`,
        ),
      );
    return copyComparison(client, { from, to, exact, ...how, note });
  });
}
