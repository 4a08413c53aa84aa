import { type Client, WatchCompactedError, type WatchEvent } from '@lockstep/client';
import { coloursOf } from '../output/colours.ts';
import { json, refuseTable } from '../output/format.ts';
import { printable, printableText } from '../output/printable.ts';
import { wholeNumber } from '../shell/arguments.ts';
import { withClient } from '../shell/client.ts';
import type { Context } from '../shell/context.ts';
import { exitCodes } from '../shell/failure.ts';
import { type Io, print, warn } from '../shell/io.ts';
import { shellWord } from './apply.ts';
import { valueRows } from './shown-values.ts';

export interface HistoryOptions {
  readonly prefix?: boolean;
  readonly limit?: string;
  readonly keysOnly?: boolean;
}

/** `history KEY`: prints the changes that the store still knows, the latest first. */
export async function history(
  context: Context,
  key: string,
  options: HistoryOptions,
): Promise<number> {
  refuseTable(context, 'history');
  const limit = wholeNumber(options.limit, '--limit', 1);
  const selector = options.prefix === true ? { prefix: key } : { key };
  return withClient(context, async (client) => {
    const { events, compactRevision } = await changesOf(client, selector, limit);
    const { io, output } = context;
    if (output === 'json') {
      await print(io, json({ events, compactRevision }));
      return exitCodes.ok;
    }
    for (const event of events) await print(io, changeLines(io, event, options));
    if (events.length === 0) warn(io, `no change of ${shellWord(key)} is known`);
    if (compactRevision > 0 && events.length < limit) {
      warn(
        io,
        `earlier changes are gone: the store keeps them from revision ${compactRevision} on`,
      );
    }
    return exitCodes.ok;
  });
}

type KeySelector = { readonly prefix: string } | { readonly key: string };

interface Changes {
  /** The latest first. */
  readonly events: readonly WatchEvent[];
  /** The oldest revision that is left; 0 if all are. */
  readonly compactRevision: number;
}

async function changesOf(client: Client, selector: KeySelector, limit: number): Promise<Changes> {
  const events: WatchEvent[] = [];
  const known = new KnownChanges(client, selector);
  for await (const event of known) {
    events.push(event);
    // Shortens the list seldom, so that a long history takes little time and memory.
    if (events.length > 2 * limit) events.splice(0, events.length - limit);
  }
  return { events: events.slice(-limit).reverse(), compactRevision: known.compactRevision };
}

/**
 * Returns the revision at which the keys were as at a past time.
 * @throws Error if the store no longer knows, or never knew, when the keys were written.
 */
export async function revisionAt(
  client: Client,
  selector: KeySelector,
  time: Date,
): Promise<number> {
  const known = new KnownChanges(client, selector);
  let isFirst = true;
  for await (const { kv, revision } of known) {
    if (kv.writtenAt === undefined) {
      throw new Error(
        `the store does not know when revision ${revision} was written; use --rev, and "lockstep history PREFIX --prefix" to find the revision`,
      );
    }
    if (kv.writtenAt > time) {
      if (!isFirst || known.compactRevision === 0) return revision - 1;
      break;
    }
    isFirst = false;
  }
  if (!isFirst || known.compactRevision === 0) return known.lastRevision;
  throw new Error(
    `the store no longer knows the keys of that time: it keeps changes from revision ${known.compactRevision} on`,
  );
}

/** The changes that the store still knows, the oldest first. */
class KnownChanges implements AsyncIterable<WatchEvent> {
  readonly #client: Client;
  readonly #selector: KeySelector;
  /** The oldest revision that is left; 0 if all are. */
  compactRevision = 0;
  lastRevision = 0;

  constructor(client: Client, selector: KeySelector) {
    this.#client = client;
    this.#selector = selector;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<WatchEvent, void, undefined> {
    const { header } = await this.#client.range(this.#selector, { countOnly: true });
    this.lastRevision = header.revision;
    for (;;) {
      const startRevision = this.compactRevision + 1;
      const watch = this.#client.watch({ ...this.#selector, startRevision, prevKv: true });
      try {
        for await (const item of watch.items()) {
          if (item.type === 'events') yield* item.events;
          if (item.revision >= this.lastRevision) return;
        }
        return;
      } catch (error) {
        if (!(error instanceof WatchCompactedError)) throw error;
        this.compactRevision = error.compactRevision;
      } finally {
        watch.close();
      }
    }
  }
}

function changeLines(io: Io, event: WatchEvent, { keysOnly = false }: HistoryOptions): string {
  const { kv, prevKv, type, revision } = event;
  const { bold } = coloursOf(io);
  const what = type === 'delete' ? 'deleted' : kv.version === 1 ? 'created' : 'changed';
  const value = type === 'delete' ? undefined : kv.valueBytes;
  const { writtenAt, author } = kv;
  const when = writtenAt === undefined ? '' : `, ${shownTime(writtenAt)}`;
  const who = author === undefined ? '' : ` by ${printableText(author)}`;
  const values = keysOnly ? [] : valueRows(io, prevKv?.valueBytes, value);
  return `${[`${bold(`revision ${revision}`)} ${what} ${printable(kv.keyBytes)}${when}${who}`, ...values].join('\n')}\n`;
}

function shownTime(time: Date): string {
  return time.toISOString().replace('.000Z', 'Z');
}
