import { statSync } from 'node:fs';
import type { shapeName as storedName } from '@lockstep/client/internal';
import { documentFormats, formatOf } from '@lockstep/editing/formats';
import { printableText, UsageError, verb } from '../shell/index.ts';
import { applyOptions, checkApplyOptions, guardHelp } from './apply-options.ts';

/** A copy that the compiler checks, because the start does not load the client. */
const shapeName: typeof storedName = '.lockstep-document';

export const importVerb = verb({
  usage: 'import <path> <prefix>',
  summary: 'write a file or directory to keys',
  description:
    'Shows how the keys with a prefix differ from the content of a file, or from the files ' +
    'below a directory, and writes the differences after a confirmation. With the prefix ' +
    'config/, {"db": {"port": 5432}} and the file db/port both become the key config/db/port.',
  options: {
    '--format <format>': {
      help: 'format of the file: json, yaml or env (by its name)',
      choices: documentFormats,
    },
    '--delete': 'delete keys that are not in the file or directory',
    '--all-keys': 'permit --delete with an empty prefix',
    '--schema <file>': 'set this JSON Schema for the prefix in the same transaction',
    '--hidden': 'include hidden files and backups of editors',
    '--trim-newline': 'remove one line break at the end of each value',
    ...applyOptions,
  },
  help: `
A missing "/" at the end of PREFIX is added. Unchanged keys are not written, and keys with a lease
are not deleted. The PATH "-" stands for standard input.

Of a JSON or YAML file, each value becomes a key, and a list is one value. A text is stored as it
is, anything else as JSON. The key PREFIX${shapeName} holds the order of the names, and which
values are text, so that "lockstep export" writes the same document. Comments are not stored.

The names get the order of the file; other names keep their places. To replace a section with a
value, or the reverse, add --delete. Without --delete, {} or null leaves the keys of a section. A
key that "put" has created has no fixed type until a JSON or YAML import changes its value or adds
names beside it. An import to app/db/ changes the order that readers of app/ see only if you may
write app/.lockstep-document.

A JSON or env file may have 64 MiB, a YAML file 16 MiB, and values may be nested 256 levels deep.
Numbers keep all their digits. If a file cannot be read or stored, nothing is written. A dry run
checks the schemas. If you may not write, a dry run warns, but exits with 0.

Of a directory, each file becomes a key with exactly its bytes, with the line break at the end.
Names that begin with "." or end with "~" are skipped, as are links to directories. --delete keeps
keys whose files would be skipped, or that cannot have a file, such as "a/b" beside the file "a".
${guardHelp}`,
  examples: `
echo '{"db": {"port": 5432, "replicas": ["a", "b"]}}' > app.json
# only show the differences
lockstep import app.json app/ --dry-run
# make the keys equal to the file, and write them to another file
lockstep import app.json app/ --delete --yes
lockstep export app/ copy.json
# from a pipe
cat app.json | lockstep import - app/ --format json --yes
# a key for each file of a directory
mkdir -p settings/db && echo blue > settings/color && echo 5 > settings/db/connections
lockstep import settings config/ --yes`,
  async run(context, { path, prefix, ...options }) {
    checkApplyOptions(options);
    const { format, delete: deletes = false, hidden = false, trimNewline = false } = options;
    if (prefix === '' && deletes && options.allKeys !== true) {
      throw new UsageError(
        'the prefix is empty, so --delete would delete all other keys of the store; if you mean that, add --all-keys',
      );
    }
    const stats = path === '-' ? undefined : statSync(path, { throwIfNoEntry: false });
    if (path !== '-' && stats === undefined)
      throw new UsageError(`cannot read ${printableText(path)}: no such file or directory`);
    const { importDirectory, importDocument } = await import('./import-files.ts');
    const source = { path, prefix, deletes, schema: options.schema };
    if (stats?.isDirectory()) {
      if (format !== undefined) throw new UsageError(`--format is for a file, and not for ${path}`);
      return importDirectory(context, source, { hidden, trimNewline }, options);
    }
    if (hidden || trimNewline) {
      const flag = hidden ? '--hidden' : '--trim-newline';
      throw new UsageError(`${flag} is only for directories, and ${path} is a file`);
    }
    return importDocument(context, source, format ?? formatOf(path), options);
  },
});
