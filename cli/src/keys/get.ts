import type { Client, KeyValue, RangeReply, WatchSelector } from '@lockstep/client';
import {
  type Context,
  defineCommand,
  exitCodes,
  print,
  printable,
  show,
  type Table,
  UsageError,
  untilStopped,
  warn,
  withClient,
} from '../framework/index.ts';
import { getLines } from './format-replies.ts';
import { type GetOptions, getOptions, rangeOptions } from './key-options.ts';
import { noMatchNotes, parseSelector } from './key-selector.ts';
import { printEvents } from './watch.ts';

export const get = defineCommand({
  usage: 'get <key> [range_end]',
  summary: 'read keys',
  place: 'first',
  description:
    'Reads a key, or the range [key, range_end). Prints each key and its value on two lines.',
  options: {
    ...getOptions,
    '--watch': 'keep printing changes until Ctrl-C',
  },
  examples: `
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
  parse({ key, range_end: rangeEnd, watch = false, ...options }) {
    rangeOptions(options); // Reports invalid options before a request is sent.
    return { selector: parseSelector(key, rangeEnd, options), watch, options };
  },
  table: { except: ({ watch }, name) => (watch ? `"${name} --watch"` : undefined) },
  async run(context, { selector, watch, options }) {
    if (watch) return getAndWatch(context, selector, options);
    await withClient(context, (client) => printRange(context, client, selector, options));
    return exitCodes.ok;
  },
});

/**
 * Prints the keys, then watches them from the next revision, so that no event is missed or printed
 * twice.
 */
async function getAndWatch(
  context: Context,
  selector: WatchSelector,
  options: GetOptions,
): Promise<number> {
  for (const [flag, given] of [
    ['--limit', options.limit],
    ['--count-only', options.countOnly],
    ['--print-value-only', options.printValueOnly],
  ] as const) {
    if (given === undefined) continue;
    throw new UsageError(`--watch and ${flag} cannot be used together`);
  }
  const { WatchCompactedError } = await import('@lockstep/client');
  return untilStopped(context, async (client, signal) => {
    const { keysOnly = false } = options;
    for (;;) {
      const revision = await printRange(context, client, selector, options, signal);
      const how = { startRevision: revision + 1, keysOnly, signal };
      try {
        await printEvents(context, client, { ...selector, ...how });
        return exitCodes.ok;
      } catch (error) {
        if (!(error instanceof WatchCompactedError)) throw error;
        warn(context.io, 'missed some events; printing the current keys again');
      }
    }
  });
}

/** @returns the revision of the read. */
async function printRange(
  context: Context,
  client: Client,
  selector: WatchSelector,
  options: GetOptions,
  signal?: AbortSignal,
): Promise<number> {
  const range = rangeOptions(options);
  try {
    const reply = await client.range(selector, { ...range, signal });
    const isEmpty = reply.count === 0 && options.countOnly !== true;
    await show(context, {
      json: reply,
      text: () => getLines(reply, options),
      table: () => rangeTable(reply, options),
      notes: isEmpty ? noMatchNotes(context.io, selector) : [],
    });
    return range.revision > 0 ? range.revision : reply.header.revision;
  } catch (error) {
    const { LockstepError } = await import('@lockstep/client');
    const large = error instanceof LockstepError && error.code === 'answer_too_large';
    if (!large || !canScan(context, range)) throw error;
    return scan(context, client, selector, options, signal);
  }
}

/**
 * Returns whether a large range can be printed in chunks. A scan returns keys only in ascending
 * order, and the total count only at the end.
 */
function canScan({ output }: Context, range: ReturnType<typeof rangeOptions>): boolean {
  const { sortOrder, sortTarget } = range;
  return output === 'simple' && sortTarget === 'key' && sortOrder !== 'descend';
}

async function scan(
  { io }: Context,
  client: Client,
  selector: WatchSelector,
  options: GetOptions,
  signal: AbortSignal | undefined,
): Promise<number> {
  const { limit, revision, serializable, keysOnly } = rangeOptions(options);
  const range = { limit, revision, serializable, keysOnly, signal };
  const reading = client.scan(selector, range);
  for await (const kvs of reading.chunks()) {
    await print(io, getLines({ kvs, count: kvs.length }, options));
  }
  // `reading.revision` is always set here, because a scan has at least one chunk.
  return reading.revision ?? revision;
}

function rangeTable(
  { kvs, count }: Pick<RangeReply, 'kvs' | 'count'>,
  { keysOnly = false, printValueOnly = false, countOnly = false }: GetOptions,
): Table {
  if (countOnly) return { head: ['count'], rows: [[String(count)]] };
  const columns: readonly (readonly [string, (kv: KeyValue) => string])[] = [
    ...(printValueOnly ? [] : [['key', (kv: KeyValue) => printable(kv.keyBytes)] as const]),
    ...(keysOnly ? [] : [['value', (kv: KeyValue) => printable(kv.valueBytes)] as const]),
    ['created', (kv) => String(kv.createRevision)],
    ['changed', (kv) => String(kv.modRevision)],
    ['version', (kv) => String(kv.version)],
    ['lease', (kv) => (kv.lease === '0' ? '' : kv.lease)],
  ];
  return {
    head: columns.map(([name]) => name),
    rows: kvs.map((kv) => columns.map(([, cell]) => cell(kv))),
  };
}
