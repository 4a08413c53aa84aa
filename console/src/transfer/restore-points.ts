import { type Client, KeyHistory, type WatchEvent } from '@lockstep/client';
import { jobOfKey } from '@lockstep/client/internal';
import { isInternal, isTypeMetadata } from '../keys/key-index.ts';
import { decodedKeyText, keyText } from '../page/key-text.ts';
import { bytesOf } from '../page/previews.ts';
import { countOf } from '../page/quantities.ts';
import type { TransferChoices } from './bulk-comparisons.ts';

const changesRead = 1_000;
const pointsMax = 4;

/**
 * Consecutive changes to a folder's keys: the deletions or the other writes of one second, or one
 * revision if the store has no timestamps.
 */
export interface RestorePoint {
  /** When the keys changed, in Unix milliseconds. */
  readonly time: number | undefined;
  /** The revision of the first change. */
  readonly revision: number;
  /** The moment just before the changes. */
  readonly before: Pick<TransferChoices, 'time' | 'revision'>;
  /** A summary of the changes, such as `14 keys deleted by ada`. */
  readonly what: string;
}

interface Changes {
  readonly time: number | undefined;
  readonly verb: 'deleted' | 'written';
  /** Newest first. */
  readonly events: WatchEvent[];
}

/** Returns the latest restore points, newest first. @throws any read error. */
export async function lastRestorePoints(client: Client, prefix: string): Promise<RestorePoint[]> {
  const options = { limit: changesRead, keysOnly: true };
  const { events, more } = await new KeyHistory(client).changes({ prefix }, options);
  const groups = grouped(events.filter((event) => isValue(event) || isTypeMetadata(event.kv)));
  const { length } = decodedKeyText(prefix);
  return groups.slice(0, pointsMax).map(({ time, verb, events: changes }, at) => {
    const names = changes
      .filter(isValue)
      .map(({ kv }) => keyText(bytesOf(kv.wireKey)).slice(length));
    const keys = [...new Set(names)];
    const authors = [...new Set(changes.flatMap(({ kv }) => kv.author ?? []))];
    const isTruncated = more && changes.at(-1) === events.at(-1);
    const subject =
      keys.length > 1
        ? `${isTruncated ? 'at least ' : ''}${countOf(keys.length, 'key')}`
        : (keys[0] ?? 'types or key order');
    const revision = changes.at(-1)?.revision ?? 0;
    return {
      time,
      revision,
      // Prefer a time, because the first of the changes may not have been read. Timestamps have a
      // resolution of one second, though.
      before:
        time === undefined || time === groups[at + 1]?.time
          ? { time: undefined, revision: revision - 1 }
          : { time: time - 1_000, revision: undefined },
      what: `${subject} ${verb}${authors.length === 0 ? '' : ` by ${authors.join(', ')}`}`,
    };
  });
}

function isValue({ kv, prevKv = kv }: WatchEvent): boolean {
  return !isInternal(prevKv) && jobOfKey(kv.wireKey) === undefined;
}

function grouped(events: readonly WatchEvent[]): Changes[] {
  const withValues = new Set(events.filter(isValue).map(({ revision }) => revision));
  const isWrite = (event: WatchEvent): boolean =>
    event.type === 'put' && (isValue(event) || !withValues.has(event.revision));
  const withWrites = new Set(events.filter(isWrite).map(({ revision }) => revision));
  const groups: Changes[] = [];
  for (const event of events) {
    const time = event.kv.writtenAt?.getTime();
    const verb = withWrites.has(event.revision) ? 'written' : 'deleted';
    const last = groups.at(-1);
    const isSameMoment =
      time === undefined ? last?.events[0]?.revision === event.revision : last?.time === time;
    if (isSameMoment && last?.verb === verb) last.events.push(event);
    else groups.push({ time, verb, events: [event] });
  }
  return groups;
}
