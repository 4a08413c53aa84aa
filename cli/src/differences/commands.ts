import { shapeName } from '@lockstep/client/internal';
import { documentFormats } from '@lockstep/editing/formats';
import { type Command, Option } from 'commander';
import { type Cli, withExamples } from '../shell/commands.ts';
import type { CopyOptions } from './copy.ts';
import type { EraseOptions } from './erase.ts';
import type { ExportOptions } from './export.ts';
import type { HistoryOptions } from './history.ts';
import type { ImportOptions } from './import.ts';
import type { RevertOptions } from './revert.ts';

export function addDifferenceCommands(cli: Cli): void {
  addImport(cli);
  addExport(cli);
  addHistory(cli);
  addErase(cli);
  addRevert(cli);
  addCopy(cli);
  addRename(cli);
}

function addImport({ program, context, run }: Cli): void {
  const command = program
    .command('import <path> <prefix>')
    .summary('write a file or directory to keys')
    .description(
      'Shows how the keys with a prefix differ from the content of a file, or from the files below a directory, and ' +
        'writes the differences after a confirmation. With the prefix config/, {"db": {"port": 5432}} and the file ' +
        'db/port both become the key config/db/port.',
    )
    .addOption(
      new Option(
        '--format <format>',
        'format of the file: json, yaml or env (by its name)',
      ).choices(documentFormats),
    )
    .option('--delete', 'delete keys that are not in the file or directory')
    .option('--all-keys', 'permit --delete with an empty prefix')
    .option('--hidden', 'include hidden files and backups of editors')
    .option('--trim-newline', 'remove one line break at the end of each value');
  withApplyOptions(command)
    .addHelpText('after', importHelp)
    .action(async (path: string, prefix: string, options: ImportOptions) =>
      run((await import('./import.ts')).importFiles(context(), path, prefix, options)),
    );
  withExamples(
    command,
    `
mkdir -p settings/db && echo blue > settings/color && echo 5 > settings/db/connections
# only show the differences
lockstep import settings config/ --dry-run
# make the keys equal to the files
lockstep import settings config/ --delete --yes
# write the values of a file to keys, and the keys to a file
echo '{"db": {"port": 5432, "replicas": ["a", "b"]}}' > app.json
lockstep import app.json app/ --yes
lockstep export app/ copy.json
# from a pipe
cat app.json | lockstep import - app/ --format json --yes`,
  );
}

const importHelp = `
A missing "/" at the end of PREFIX is added. Unchanged keys are not written, and keys with a lease
are not deleted. The PATH "-" stands for standard input.

Of a JSON or YAML file, each value becomes a key, and a list is one value. A text is stored as it
is, anything else as JSON. The key PREFIX${shapeName} holds the order of the names, and which
values are text, so that "lockstep export" writes the same document. Comments are not stored.

Of a directory, each file becomes a key with exactly its bytes, with the line break at the end.
Names that begin with "." or end with "~" are skipped, as are links to directories. --delete keeps
keys whose files would be skipped, or that cannot have a file, such as "a/b" beside the file "a".
${guardHelp()}`;

function addExport({ program, context, run }: Cli): void {
  const command = program
    .command('export <prefix> [file]')
    .summary('write keys as a JSON, YAML or .env file')
    .description(
      'Writes the keys of the folder PREFIX as one document, to FILE or to standard output. An import of this document changes ' +
        'nothing. Keys with a lease are left out. Only its owner may read a new file.',
    )
    .addOption(
      new Option(
        '--format <format>',
        'json, yaml or env (by the name of the file, or json)',
      ).choices(documentFormats),
    )
    .option('--upcase', 'with --format env, write the key db/host as DB_HOST')
    .action(async (prefix: string, file: string | undefined, options: ExportOptions) =>
      run((await import('./export.ts')).exportFolder(context(), prefix, file, options)),
    );
  withExamples(
    command,
    'lockstep put app/db/port 5432\nlockstep export app/\nlockstep export app/ app.yaml',
  );
}

function addHistory({ program, context, run }: Cli): void {
  const command = program
    .command('history <key>')
    .summary('print earlier values')
    .description('Prints the changes of a key, the latest first, with the old and the new value.')
    .option('--prefix', 'print the changes of all keys with this prefix')
    .option('--limit <count>', 'maximum number of changes (default: 20)')
    .option('--keys-only', 'do not print values')
    .addHelpText('after', historyHelp)
    .action(async (key: string, options: HistoryOptions) =>
      run((await import('./history.ts')).history(context(), key, options)),
    );
  withExamples(
    command,
    `
lockstep put app/color blue
lockstep put app/color red
lockstep history app/color
# the last 5 changes of all settings
lockstep history app/ --prefix --limit 5`,
  );
}

function addErase({ program, context, run }: Cli): void {
  const command = program
    .command('erase <key>')
    .summary('remove earlier values for good')
    .description(
      'Removes the earlier values of a key, such as a leaked secret, from the history, from later backups and from the disks of the members. The current value stays.',
    )
    .option('--prefix', 'erase the earlier values of all keys with this prefix')
    .option('--yes', 'do not ask')
    .addHelpText(
      'after',
      `
The exit code is 3 if a member has not confirmed that its disk is clean.`,
    )
    .action(async (key: string, options: EraseOptions) =>
      run((await import('./erase.ts')).erase(context(), key, options)),
    );
  withExamples(
    command,
    `
lockstep put app/password new
lockstep erase app/password --yes`,
  );
}

const historyHelp = `
The store keeps the last 1,000 versions of each key, also of a deleted one, within the memory of
"lockstep serve --archive-bytes". Keys with a lease have their history for an hour.
"lockstep revert" writes the values of an earlier revision.`;

function addRevert({ program, context, run }: Cli): void {
  const command = program
    .command('revert <prefix>')
    .summary('reset keys to an earlier revision')
    .description(
      'Shows how the keys with a prefix differ from an earlier revision, and writes the old values after a ' +
        'confirmation. Keys that were created since are deleted.',
    )
    .option('--rev <revision>', 'revision to return to')
    .option(
      '--at <time>',
      'time to return to: 2h (ago), 17:00, "yesterday 17:00" or 2026-01-31T17:00',
    )
    .option(
      '--change <revision>',
      'undo only the change with this revision, or revisions such as 7-9,12',
    )
    .option('--exact', 'select only the key PREFIX')
    .option(
      '--partial',
      'if the store no longer knows all keys of that time, reset the known ones',
    );
  withApplyOptions(command)
    .addHelpText('after', revertHelp)
    .action(async (prefix: string, options: RevertOptions) =>
      run((await import('./revert.ts')).revert(context(), prefix, options)),
    );
  withExamples(
    command,
    `
# show what has changed since revision 1, and undo it
lockstep revert config/ --rev 1 --dry-run
lockstep revert config/ --rev 1 --yes
# the values of 2 hours ago
lockstep revert config/ --at 2h --dry-run`,
  );
}

const revertHelp = `
To find a revision, print the earlier changes: lockstep history PREFIX --prefix
--at takes the times of the members' clocks, which "lockstep history" shows.
A missing "/" at the end of PREFIX is added if that folder has keys, or had them then. Keys with a
lease stay as they are, and a deleted key that had a lease is not created again.
${guardHelp()}`;

function addCopy({ program, context, run }: Cli): void {
  const command = program
    .command('copy <from> <to>')
    .summary('copy keys to another prefix')
    .description(
      'Shows how the keys with the prefix TO differ from those with the prefix FROM, and writes the differences after a ' +
        'confirmation.',
    )
    .option('--exact', 'copy only the key FROM, to the key TO')
    .option('--delete', 'delete keys below TO that FROM does not have');
  withApplyOptions(command)
    .addHelpText('after', copyHelp)
    .action(async (from: string, to: string, options: CopyOptions) =>
      run((await import('./copy.ts')).copy(context(), 'copy', { from, to }, options)),
    );
  withExamples(
    command,
    `
lockstep put staging/color blue
# show what production would get, and copy it
lockstep copy staging/ production/ --dry-run
lockstep copy staging/ production/ --yes`,
  );
}

function addRename({ program, context, run }: Cli): void {
  const command = program
    .command('rename <from> <to>')
    .summary('rename a key, or the prefix of keys')
    .description(
      'Shows the keys with the prefix FROM and their new names with the prefix TO, and renames them after a confirmation.',
    )
    .option('--exact', 'rename only the key FROM, to the key TO');
  withApplyOptions(command)
    .addHelpText('after', copyHelp)
    .action(async (from: string, to: string, options: CopyOptions) =>
      run((await import('./copy.ts')).copy(context(), 'rename', { from, to }, options)),
    );
  withExamples(
    command,
    `
lockstep put feature/beta on
lockstep rename feature/beta feature/search --exact --yes
lockstep rename feature/ switches/ --yes`,
  );
}

const copyHelp = `
A missing "/" at the end of FROM and TO is added, except with --exact. Keys with a lease belong to a
running process and stay as they are. Values keep their types, and a new folder gets the schema.
${guardHelp()}`;

function withApplyOptions(command: Command): Command {
  return command
    .option('--yes', 'write without a confirmation; required in scripts')
    .option('--dry-run', 'only show the differences')
    .option('--check', 'like --dry-run, but exit with code 5 if there are differences')
    .option('--keys-only', 'do not print values');
}

function guardHelp(): string {
  return `
Up to 10,000 keys are written in one transaction; behind a gateway 120. A transaction fails if a key
that was compared, or that would be deleted, was modified after the differences were shown.`;
}
