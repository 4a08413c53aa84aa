import { type Command, Option } from 'commander';
import { withHookOptions } from '../../hook/hook-options.ts';
import { repeated } from '../../shell/arguments.ts';
import { type Cli, typedLine, withExamples } from '../../shell/commands.ts';
import type { GetCommandOptions } from '../get.ts';
import {
  type DelOptions,
  type PutOptions,
  withDelOptions,
  withGetOptions,
  withPutOptions,
  withSelection,
} from '../key-options.ts';
import type { TxnOptions } from '../txn.ts';
import type { WatchOptions } from '../watch.ts';

export function addKeyCommands(cli: Cli): void {
  addPut(cli);
  addGet(cli);
  addDel(cli);
  addTxn(cli);
  addWatch(cli);
}

function addPut({ program, context, run }: Cli): void {
  const put = withPutOptions(program.command('put <key> [value]'))
    .summary('write a key')
    .description('Writes a key. Without VALUE, reads the value from standard input.')
    .action(async (key: string, value: string | undefined, options: PutOptions) =>
      run((await import('../put.ts')).put(context(), key, value, options)),
    );
  withExamples(
    put,
    `
# write a key, and read it
lockstep put hello world
lockstep get hello
# write the output of another program
date | lockstep put config/date
# attach a key to a lease, which deletes the key when it expires
lockstep lease grant 600 --id 1
lockstep put workers/a busy --lease 1`,
  );
}

function addGet({ program, context, run }: Cli): void {
  const get = withGetOptions(program.command('get <key> [range_end]'))
    .option('--watch', 'also print later changes until Ctrl-C')
    .summary('read keys')
    .description(
      'Reads a key, or the range [key, range_end). Prints each key and its value on two lines.',
    )
    .action(async (key: string, end: string | undefined, options: GetCommandOptions) =>
      run((await import('../get.ts')).get(context(), key, end, options)),
    );
  withExamples(
    get,
    `
# one key, or all keys with a prefix
lockstep get hello
lockstep get config/ --prefix
# all keys, without values
lockstep get '' --prefix --keys-only
# with revisions and leases
lockstep get '' --prefix --output table
lockstep get hello --output json
# the current values, and then all changes
lockstep get config/ --prefix --watch`,
  );
}

function addDel({ program, context, run }: Cli): void {
  const del = withDelOptions(program.command('del <key> [range_end]'))
    .summary('delete keys')
    .description(
      'Deletes a key, or the range [key, range_end), and prints the number of deleted keys.',
    )
    .action(async (key: string, end: string | undefined, options: DelOptions) =>
      run((await import('../del.ts')).del(context(), key, end, options)),
    );
  withExamples(
    del,
    `
lockstep del hello
# all keys with a prefix; prints the deleted key-value pairs
lockstep del config/ --prefix --prev-kv`,
  );
}

function addTxn({ program, context, run }: Cli): void {
  const txn = program
    .command('txn')
    .summary('run several operations in one transaction')
    .description('Runs put, get and del operations in one transaction, depending on conditions.')
    .option('-i, --interactive', 'prompt for each section of the input')
    .addHelpText('after', txnHelp)
    .action(async (options: TxnOptions) =>
      run((await import('../txn.ts')).txn(context(), options)),
    );
  withExamples(
    txn,
    `
# create a key, or read it if it exists
printf '%s\\n' 'create("owner") = "0"' '' 'put owner me' '' 'get owner' '' | lockstep txn`,
  );
}

const txnHelp = `
Standard input has three sections, each terminated by an empty line: conditions, requests to run if
all conditions are true, and requests to run otherwise. For example:

  mod("key1") > "0"

  put key1 "overwrote key1"
  get key1

  put key1 "created key1"

Conditions compare version, create, mod, value or lease with = != < or >. Words can be in double
quotes with Go escapes (\\n, \\x00), or in single quotes without escapes.`;

function addWatch({ program, context, run }: Cli): void {
  const watch = withHookOptions(
    withSelection(program.command('watch <key> [range_end] [command...]')),
  )
    .usage('[options] <key> [range_end] [-- command...]')
    .summary('print changes of keys, or run a command for each change')
    .description(
      'Prints changes of a key, or of the range [key, range_end), until Ctrl-C. With a command, runs it for ' +
        'each event, one at a time.',
    )
    .option('--also <key>', 'additional key to watch; can be repeated', repeated)
    .option('--rev <revision>', 'start at this revision')
    .option('--prev-kv', 'also print the previous key-value pair')
    .option('--keys-only', 'print only keys')
    .addOption(new Option('--filter <events>', 'event type to omit').choices(['noput', 'nodelete']))
    .option('--progress-notify', 'periodically print the current revision of the watch')
    .option('--initial', 'start with the existing keys, as puts')
    .option('--exit-on-error', 'exit with code 4 when the command fails')
    .addHelpText('after', watchHelp)
    .action(
      async (
        _key: string,
        _end: string | undefined,
        _words: string[],
        options: WatchOptions,
        command: Command,
      ) => {
        const { watch } = await import('../watch.ts');
        const { watchOperands } = await import('../watch-operands.ts');
        return run(watch(context(), watchOperands(command.args, typedLine(command)), options));
      },
    );
  withExamples(
    watch,
    `
lockstep watch config/ --prefix
# all changes of a key since revision 2
lockstep watch hello --rev 2
# run a command for each event
lockstep watch config/ --prefix -- sh -c 'echo "$LOCKSTEP_EVENT_TYPE $LOCKSTEP_KEY: $(cat)"'
# at the start and after changes, run a command once, until it succeeds
lockstep watch config/ --prefix --initial --settle 500ms --retry -- lockstep get config/ --prefix`,
  );
}

const watchHelp = `
The command gets the value on standard input, and these environment variables:
  LOCKSTEP_EVENT_TYPE       put or delete
  LOCKSTEP_KEY              the key; if it is not valid UTF-8, LOCKSTEP_KEY_BASE64 is set instead
  LOCKSTEP_VALUE            the value of a put, if it is text of at most 64 KiB
  LOCKSTEP_VALUE_BYTES      length of the value in bytes
  LOCKSTEP_PREV_VALUE       with --prev-kv, the previous value, if it is text of at most 64 KiB
  LOCKSTEP_REVISION         revision of the event
  LOCKSTEP_CREATE_REVISION  revision that created the key (puts only)
  LOCKSTEP_VERSION          version of the key: 1 for a new key, 0 for a deleted one
  LOCKSTEP_LEASE            id of the lease, or 0
"lockstep" in the command uses the same endpoints, TLS files and user name. A password or token that
was given as an option is not passed on: set LOCKSTEP_PASSWORD.
For scripts written for etcdctl, ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY, ETCD_WATCH_VALUE and
ETCD_WATCH_REVISION are also set, in the format of etcdctl.

If the command fails, the watch prints an error and continues. With --retry, it runs the command
again with the latest event of that key. With --settle, one run follows the changes of all keys, at
the latest after ten times the duration, and gets the last event. To apply changes from before the
start, use --initial; it does not report keys that were deleted before.

Ctrl-C is forwarded to a running command, and the watch stops when the command exits. A second
Ctrl-C kills the command.`;
