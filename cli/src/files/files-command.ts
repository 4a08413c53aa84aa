import { documentFormats } from '@lockstep/editing/formats';
import { envChoices, envOptions } from '../configuration/env-format-options.ts';
import { defineCommand, operandsOf, UsageError } from '../framework/index.ts';
import { hookOptions, hookPolicy } from '../hook/hook-options.ts';

export const files = defineCommand({
  usage: 'files <prefix> <path> [command...]',
  shownUsage: '[options] <prefix> <path> [-- command...]',
  summary: 'keep files in sync with the keys under a prefix',
  place: 'extras',
  description:
    'Writes each key under a prefix to a file in the directory PATH, and keeps the files in sync ' +
    'until Ctrl-C. With --format, writes all keys to the single file PATH instead. If a command ' +
    'is given, runs it whenever the files change.',
  options: {
    '--format <format>': {
      help: 'write a single file: json, yaml or env',
      choices: documentFormats,
    },
    ...envOptions,
    '--nested': 'with --format json or yaml, write the key db/port as {"db": {"port": ...}}',
    '--defaults <prefix>': 'fall back to this prefix for keys that do not exist under PREFIX',
    '--mode <mode>': 'file mode, such as 0640 (default: 0600 for new files, otherwise unchanged)',
    '--once': 'exit once the files are written and the command has succeeded',
    ...hookOptions,
  },
  help: `
A trailing "/" is added to PREFIX if missing. Files are replaced atomically and keep their owner and
mode. A new file is readable only by its owner, so set --mode if another user's service reads it.
Deleting a key deletes its file, but files that never had a key are left alone. Managed files are
tracked in PATH/.lockstep-files.json, or with --format in a similar state file next to PATH. While
the store is unreachable or denies access, all files are left unchanged.

If the store loses its data, each file is kept until its key exists again, and a --format file is
kept until all of its keys exist again. If PREFIX is empty on the first run, an existing --format
file is also kept. Delete that file if you want only the defaults. To disable a section of the
defaults, set it to null under PREFIX ({} keeps the defaults). A --mode that is more restrictive
than a file's current mode drops its access control list.

If a file cannot be saved, for example because the disk is full, the write is retried. The command
runs only after all files are written, so a service never loads a new certificate with an old key.
Further changes are held back while the command runs, so wrap it in "timeout" if it might hang.

After a restart, the command runs only if files have changed since it last succeeded. With --once,
the exit code is 4 if the command fails, and 1 if a key cannot be written.

A key cannot be written unless it maps to a path inside the directory, which rules out keys
containing ".." or "//". If two keys need the same name as both a file and a directory, such as "a"
and "a/b", the key that was created first wins.

If the keys were created by "lockstep import FILE", --format json and yaml reproduce that document.
Other keys are written as strings under their full names. With --nested, their names become nested
objects, and values that are valid JSON become numbers, lists and so on. A key that the format
cannot represent is reported and keeps its current value in the file.

In an env file, each name must be a valid variable name, after conversion by --upcase if given.
Names that affect a shell or runtime, such as PATH, IFS, UID, LD_PRELOAD and NODE_OPTIONS, require
--permit-variable, because anyone who can write such a key can run code on this host. Shells, Node
and dotenv libraries all read the same values, except that python-dotenv needs interpolate=False for
"\${" and reads two backslashes as one.`,
  examples: `
# write config/color to app/color, then exit
lockstep files config/ app --once
# write a single file instead, for a shell or a dotenv library
lockstep files config/ app.env --format env --upcase --once
# layer one service's settings over the shared defaults
lockstep files config/web/ web.json --format json --defaults config/common/ --once
# stay in sync and run a command after each change, retrying until it succeeds
lockstep files config/ app --settle 500ms --retry -- sh -c 'echo reload'`,
  parse: (options, command) => ({ options, ...operandsOf(command) }),
  async run(context, { operands, command: words, options }) {
    const [prefix = '', path, extra] = operands;
    if (path === undefined || path === '') throw new UsageError('missing directory or file');
    if (path === '-')
      throw new UsageError(
        'cannot sync to standard output; to print the keys as a single document, run: lockstep export PREFIX',
      );
    if (extra !== undefined) {
      throw new UsageError(`unexpected argument "${extra}": put "--" before a command`);
    }
    const { format, defaults, nested = false, once = false } = options;
    const choices = envChoices(format, options);
    if (nested && (format === undefined || format === 'env')) {
      throw new UsageError('--nested requires --format json or yaml');
    }
    const policy = hookPolicy(options, words !== undefined);
    if (!once) context.io.dropUnwritable();
    const mode = modeOf(options.mode);
    const document = format && { format, nested, ...choices };
    const { syncFiles } = await import('./sync-files.ts');
    return syncFiles(context, { prefix, defaults, path, document, mode, once, words, policy });
  },
});

function modeOf(given: string | undefined): number | undefined {
  if (given === undefined) return undefined;
  if (/^[0-7]{3,4}$/.test(given)) return Number.parseInt(given, 8);
  throw new UsageError(`--mode is "${given}"; it must be an octal number such as 0640`);
}
