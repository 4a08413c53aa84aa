import {
  type Client,
  LockstepError,
  WatchCompactedError,
  type WatchSelector,
} from '@lockstep/client';
import { json, refuseTable } from '../output/format.ts';
import { withClient } from '../shell/client.ts';
import type { Context } from '../shell/context.ts';
import { exitCodes, UsageError } from '../shell/failure.ts';
import { type Io, print, warn } from '../shell/io.ts';
import { untilStopped } from '../shell/until-stopped.ts';
import { type GetOptions, rangeOptions } from './key-options.ts';
import { found } from './reply-lines.ts';
import { selection } from './selection.ts';

export interface GetCommandOptions extends GetOptions {
  readonly watch?: boolean;
}

export async function get(
  context: Context,
  key: string,
  rangeEnd: string | undefined,
  options: GetCommandOptions,
): Promise<number> {
  rangeOptions(options); // Reports invalid options before a request is sent.
  const selector = selection(key, rangeEnd, options);
  if (options.watch === true) return getAndWatch(context, selector, options);
  return withClient(context, async (client) => {
    await printRange(context, client, selector, options);
    return exitCodes.ok;
  });
}

/** The watch starts at the revision after the read, so no event is missed or printed twice. */
async function getAndWatch(
  context: Context,
  selector: WatchSelector,
  options: GetCommandOptions,
): Promise<number> {
  refuseTable(context, 'get --watch');
  for (const [flag, given] of [
    ['--limit', options.limit],
    ['--count-only', options.countOnly],
    ['--print-value-only', options.printValueOnly],
  ] as const) {
    if (given === undefined) continue;
    throw new UsageError(`--watch and ${flag} cannot be used together`);
  }
  const { printEvents } = await import('./watch.ts');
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
        warn(context.io, 'events were missed; these are the present keys');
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
  const { io, output } = context;
  const range = rangeOptions(options);
  try {
    const reply = await client.range(selector, { ...range, signal });
    if (output === 'json') await print(io, json(reply));
    else if (output === 'table') {
      const { foundTable } = await import('./key-table.ts');
      await print(io, await foundTable(io, reply, options));
    } else {
      await print(io, found(reply, options));
      if (reply.count === 0 && options.countOnly !== true) sayNothingFound(io, selector);
    }
    return range.revision > 0 ? range.revision : reply.header.revision;
  } catch (error) {
    const large = error instanceof LockstepError && error.code === 'answer_too_large';
    if (!large || !canScan(context, range)) throw error;
    return scan(context, client, selector, options, signal);
  }
}

/** Only on a terminal: as with etcdctl, scripts get no output and the exit code 0. */
function sayNothingFound(io: Io, selector: WatchSelector): void {
  if (io.stdout.isTTY === true && io.stderr.isTTY === true) warn(io, nothingIn(selector));
}

function nothingIn(selector: WatchSelector): string {
  if ('prefix' in selector) {
    const { prefix } = selector;
    return prefix === '' ? 'the store has no keys' : `no key begins with ${JSON.stringify(prefix)}`;
  }
  if (!('key' in selector) || 'rangeEnd' in selector) return 'the range has no keys';
  const { key } = selector;
  const hint = String(key).endsWith('/') ? '; for the keys that begin with it, add --prefix' : '';
  return `the key ${JSON.stringify(key)} does not exist${hint}`;
}

/** A scan returns keys in order, and the total count only at the end. */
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
    await print(io, found({ kvs, count: kvs.length }, options));
  }
  // Always set: a scan has at least one chunk.
  return reading.revision ?? revision;
}
