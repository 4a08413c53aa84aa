import { documentFormats } from '@lockstep/editing/formats';
import { envChoices, envOptions } from '../configuration/env-options.ts';
import { hookOptions, hookPolicy } from '../hook/hook-options.ts';
import { operandsOf, UsageError, verb } from '../shell/index.ts';

export const files = verb({
  usage: 'files <prefix> <path> [command...]',
  shownUsage: '[options] <prefix> <path> [-- command...]',
  summary: 'keep files equal to the keys with a prefix',
  place: 'extras',
  description:
    'Writes the value of each key with a prefix to a file in the directory PATH, and follows ' +
    'changes until Ctrl-C. With --format, writes all keys to the single file PATH. With a ' +
    'command, runs it after changes of files.',
  options: {
    '--format <format>': { help: 'write one file: json, yaml or env', choices: documentFormats },
    ...envOptions,
    '--nested': 'with --format json or yaml, write the key db/port as {"db": {"port": ...}}',
    '--defaults <prefix>': 'use the values of this prefix for names that PREFIX does not have',
    '--mode <mode>': 'mode of the files, such as 0640 (the mode of the replaced file)',
    '--once': 'exit when the files are written, and the command has succeeded',
    ...hookOptions,
  },
  help: `
A missing "/" at the end of PREFIX is added. Files are replaced atomically, and keep their owner and
mode. A deleted key deletes its file; files that never had a key stay. The names of the command's
files are in PATH/.lockstep-files.json; a file of --format has such a record beside it. While the
store does not answer or refuses the user, all files stay as they are.

After a loss of data, a file stays until its key exists again, and a file of --format until all its
names have keys again. If PREFIX is empty at the first start, an existing file of --format stays;
delete the file to get only the defaults.
To turn off a section of the defaults, set the section to null in PREFIX; {} keeps the defaults. A
--mode that permits less than the old mode drops the access control list of a file.

If a file cannot be saved, as on a full disk, the write is repeated. The command waits until all
files are written, so a service does not load a new certificate with an old key. Later changes wait
while the command runs. If the command may hang, run it with "timeout".

After a restart, the command runs only if files have changed since its last success. With --once,
the exit code is 4 if it fails, and 1 if a key cannot be written.

A key cannot be written if it is no path inside the directory, for example with ".." or "//". If a
key is both a value and a folder, as "a" and "a/b", the key that was created first is written.

If the keys come from "lockstep import FILE", --format json and yaml write the same document. Other
keys become strings with their whole name, unless --nested turns names into objects, and values that
are JSON into numbers, lists and so on. A key that the format cannot hold is reported, and keeps the
value that it has in the file.

In an env file, names must be variable names, or become one with --upcase. Names that a shell or a
runtime acts on, such as PATH, IFS, UID, LD_PRELOAD and NODE_OPTIONS, need --permit-variable:
whoever may write such a key can run code on this host. A shell, Node and dotenv libraries read the
same value; python-dotenv needs interpolate=False for "\${", and reads two backslashes as one.`,
  examples: `
# write config/color to app/color, and exit
lockstep files config/ app --once
# the same as one file, for a shell or a dotenv library
lockstep files config/ app.env --format env --upcase --once
# the settings of all services, with those of one service on top
lockstep files config/web/ web.json --format json --defaults config/common/ --once
# follow changes, and run a command after them, until it succeeds
lockstep files config/ app --settle 500ms --retry -- sh -c 'echo reload'`,
  parse: (options, command) => ({ options, ...operandsOf(command) }),
  async run(context, { operands, command: words, options }) {
    const [prefix = '', path, extra] = operands;
    if (path === undefined || path === '') throw new UsageError('missing directory or file');
    if (path === '-')
      throw new UsageError('to print the keys as one document: lockstep export PREFIX');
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
    const { keepFiles } = await import('./follow-keys.ts');
    return keepFiles(context, { prefix, defaults, path, document, mode, once, words, policy });
  },
});

function modeOf(given: string | undefined): number | undefined {
  if (given === undefined) return undefined;
  if (/^[0-7]{3,4}$/.test(given)) return Number.parseInt(given, 8);
  throw new UsageError(`--mode is "${given}"; it must be an octal number such as 0640`);
}
