import { documentFormats, formatOf } from '@lockstep/editing/formats';
import { UsageError, verb } from '../shell/index.ts';
import { envChoices, envOptions } from './env-options.ts';

export const exportVerb = verb({
  usage: 'export <prefix> [file]',
  summary: 'write keys as a JSON, YAML or .env file',
  description:
    'Writes the keys of the folder PREFIX as one document, to FILE or to standard output. An ' +
    'import of this document changes nothing. Keys with a lease are left out. Only its owner ' +
    'may read a new file.',
  options: {
    '--format <format>': {
      help: 'json, yaml or env (by the name of the file, or json)',
      choices: documentFormats,
    },
    ...envOptions,
  },
  help: `
In an env file, a value that has only the characters A-Za-z0-9_./:@- gets no quotes, because Docker
and kubectl would keep them.

A replaced file keeps its owner, mode and access control list (ACL). The ACL is copied with GNU cp.
Without that program the ACL is lost, and the file's group gets the rights of the ACL's mask. On
such a system, give the directory a default ACL instead: setfacl -d -m u:app:r DIRECTORY`,
  examples: `
lockstep put app/db/port 5432
lockstep export app/
lockstep export app/ app.yaml`,
  parse(given, command, { output }) {
    if (output === 'simple') return given;
    throw new UsageError(`"${command.name()}" does not support --output ${output}; use --format`);
  },
  async run(context, { prefix, file: path, ...options }) {
    const file = path === '-' ? undefined : path;
    const { format = file === undefined ? 'json' : formatOf(file) } = options;
    if (format === undefined)
      throw new UsageError(
        `the name of ${file} does not tell its format: set --format to json, yaml or env`,
      );
    const choices = envChoices(format, options);
    const { exportFolder } = await import('./export-folder.ts');
    return exportFolder(context, prefix, file, { format, ...choices });
  },
});
