import type { Client, WatchRequest } from '@lockstep/client';
import {
  type Context,
  defineCommand,
  exitCodes,
  type OptionsOf,
  rawArgsOf,
  repeated,
  show,
  splitCommand,
  UsageError,
  untilStopped,
  warn,
  wholeNumber,
} from '../framework/index.ts';
import { hookOptions, hookPolicy } from '../hook/hook-options.ts';
import { eventJson, watchLines } from './format-replies.ts';
import { isFolderName, parseSelector, selectionOptions } from './key-selector.ts';
import { warnIfReplaced } from './replaced-store-warning.ts';

const watchOptions = {
  ...selectionOptions,
  ...hookOptions,
  '--also <key>': { help: 'additional key to watch; repeatable', collect: repeated },
  '--rev <revision>': 'start at this revision',
  '--prev-kv': 'also print the previous key-value pair',
  '--keys-only': 'print only keys',
  '--filter <events>': { help: 'event type to omit', choices: ['noput', 'nodelete'] },
  '--progress-notify': "periodically print the watch's current revision",
  '--initial': 'first emit the existing keys as put events',
  '--exit-on-error': 'exit with code 4 if the command fails',
} as const;

type WatchOptions = OptionsOf<typeof watchOptions>;

export const watch = defineCommand({
  usage: 'watch <key> [range_end] [command...]',
  shownUsage: '[options] <key> [range_end] [-- command...]',
  summary: 'watch keys for changes, or run a command on each change',
  place: 'first',
  description:
    'Prints changes to a key, or to the range [key, range_end), until Ctrl-C. If a command is ' +
    'given, runs it for each event, one event at a time.',
  options: watchOptions,
  help: `
The command receives the value on standard input, along with these environment variables:
  LOCKSTEP_EVENT_TYPE       put or delete
  LOCKSTEP_KEY              the key; if it is not valid UTF-8, LOCKSTEP_KEY_BASE64 is set instead
  LOCKSTEP_VALUE            the value of a put, if it is text of at most 64 KiB
  LOCKSTEP_VALUE_BYTES      length of the value in bytes
  LOCKSTEP_PREV_VALUE       with --prev-kv, the previous value, if it is text of at most 64 KiB
  LOCKSTEP_REVISION         revision of the event
  LOCKSTEP_CREATE_REVISION  revision at which the key was created (puts only)
  LOCKSTEP_VERSION          version of the key: 1 for a new key, 0 for a deleted one
  LOCKSTEP_LEASE            lease ID, or 0
Any "lockstep" calls inside the command inherit the endpoints, TLS files and username. A password or
auth token passed as a flag is not inherited, so set LOCKSTEP_PASSWORD instead. For compatibility
with etcdctl scripts, ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY, ETCD_WATCH_VALUE and
ETCD_WATCH_REVISION are also set, in etcdctl's format.

If the command fails, the watch prints an error and continues. With --retry, the command is rerun
with the latest event for that key. With --settle, changes to all keys are coalesced into a single
run that receives the last event, delayed by at most ten times the settle duration. To pick up
changes made before the watch started, use --initial, which does not report keys that were already
deleted.

Ctrl-C is forwarded to a running command, and the watch stops when the command exits. A second
Ctrl-C kills the command.`,
  examples: `
lockstep watch config/ --prefix
# all changes to a key since revision 2
lockstep watch hello --rev 2
# run a command for each event
lockstep watch config/ --prefix -- sh -c 'echo "$LOCKSTEP_EVENT_TYPE $LOCKSTEP_KEY: $(cat)"'
# run a command at startup and after each burst of changes, retrying until it succeeds
lockstep watch config/ --prefix --initial --settle 500ms --retry -- lockstep get config/ --prefix`,
  parse: (options, command) => ({ options, ...watchOperands(command.args, rawArgsOf(command)) }),
  run: (context, { options, ...operands }) => runWatch(context, operands, options),
});

async function runWatch(
  context: Context,
  { key, rangeEnd, command }: WatchOperands,
  options: WatchOptions,
): Promise<number> {
  if (command === undefined) refuseWithoutCommand(options);
  else refuseWithCommand(context, options);
  const policy = hookPolicy(options, command !== undefined);
  const { initial = false, exitOnError = false } = options;
  if (policy.retries && exitOnError) {
    throw new UsageError('--retry and --exit-on-error cannot be used together');
  }
  if (initial && options.rev !== undefined) {
    throw new UsageError('--initial and --rev cannot be used together');
  }
  const { prevKv = false, keysOnly = false, progressNotify = false } = options;
  const { filter, also = [] } = options;
  const first = parseSelector(key, rangeEnd, options);
  if (isFolderName(first) && context.io.stderr.isTTY === true)
    warn(
      context.io,
      `watching only the key ${JSON.stringify(key)}; to treat it as a prefix, add --prefix`,
    );
  const request: WatchRequest = {
    ranges: [first, ...also.map((other) => parseSelector(other, undefined, options))],
    startRevision: wholeNumber(options.rev, '--rev'),
    initial,
    onCompaction: initial ? 'relist' : undefined,
    prevKv,
    keysOnly,
    noPut: filter === 'noput',
    noDelete: filter === 'nodelete',
    progressNotify,
  };
  if (command !== undefined) {
    context.io.dropUnwritable();
    const { runHook } = await import('./watch-hook.ts');
    return runHook(context, request, { words: command, policy, exitOnError });
  }
  const { Maintenance } = await import('@lockstep/client');
  return untilStopped(context, async (client, signal) => {
    // Fails if no member answers within --timeout; `watch` would wait forever.
    await new Maintenance(client).status(undefined, { signal });
    await printEvents(context, client, { ...request, signal }, progressNotify);
    return exitCodes.ok;
  });
}

function refuseWithoutCommand({ exitOnError = false, settle }: WatchOptions): void {
  const flag = exitOnError ? '--exit-on-error' : settle === undefined ? undefined : '--settle';
  if (flag !== undefined) throw new UsageError(`${flag} requires a command after "--"`);
}

function refuseWithCommand({ output }: Context, options: WatchOptions): void {
  const printing = [
    ...(output === 'json' ? ['--output json'] : []),
    ...(options.progressNotify === true ? ['--progress-notify'] : []),
  ];
  if (printing.length === 0) return;
  throw new UsageError(`${printing[0]} cannot be used with a command, which writes its own output`);
}

export async function printEvents(
  context: Context,
  client: Client,
  request: WatchRequest,
  withProgress = false,
): Promise<void> {
  const { keysOnly = false } = request;
  for await (const item of client.watch(request).items()) {
    const { type, revision } = item;
    if (type === 'events') {
      const { events } = item;
      await show(context, {
        json: { revision, events: events.map(eventJson) },
        text: () => watchLines(context.io, item, keysOnly),
      });
    } else if (type === 'progress' && withProgress) {
      await show(context, { json: { progress: revision }, text: `progress notify: ${revision}\n` });
    } else warnIfReplaced(context.io, item);
  }
}

interface WatchOperands {
  readonly key: string;
  readonly rangeEnd: string | undefined;
  /** The command after "--", if any; never empty. */
  readonly command: readonly string[] | undefined;
}

/** Parses `KEY [RANGE_END] [-- CMD...]`; see {@link splitCommand}. @throws UsageError */
export function watchOperands(operands: readonly string[], line: readonly string[]): WatchOperands {
  const { operands: keys, command } = splitCommand(operands, line);
  const [key, rangeEnd, extra] = keys;
  if (key === undefined)
    throw new UsageError(`missing key; to watch all keys, run "lockstep watch '' --prefix"`);
  if (extra !== undefined) {
    throw new UsageError(
      `unexpected argument "${extra}": use --also for more keys, and put "--" before a command`,
    );
  }
  return { key, rangeEnd, command };
}
