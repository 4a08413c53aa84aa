import { type Client, KeyHistory } from '@lockstep/client';
import { jobOfKey } from '@lockstep/client/internal';
import { isInternal } from '../keys/key-index.ts';
import { bytesOf, countOf } from '../page/format.ts';
import { decodedKeyText, keyText } from '../page/key-text.ts';

const changesRead = 1_000;
const pointsMax = 4;

/** A second in which a folder's keys changed, or a revision if the store has no timestamps. */
export interface RestorePoint {
  /** When the keys changed, in Unix milliseconds. */
  readonly time: number | undefined;
  /** The revision of the first change. */
  readonly revision: number;
  /** A summary of the changes, such as `14 keys deleted by ada`. */
  readonly what: string;
}

/** Returns the latest restore points, newest first. @throws any read error. */
export async function lastRestorePoints(client: Client, prefix: string): Promise<RestorePoint[]> {
  const options = { limit: changesRead, keysOnly: true };
  const { events, more } = await new KeyHistory(client).changes({ prefix }, options);
  const byMoment = new Map<string, typeof events>();
  for (const event of events) {
    if (isInternal(event.prevKv ?? event.kv)) continue;
    if (jobOfKey(event.kv.wireKey) !== undefined) continue;
    const moment = event.kv.writtenAt?.toISOString() ?? String(event.revision);
    byMoment.set(moment, [...(byMoment.get(moment) ?? []), event]);
  }
  const { length } = decodedKeyText(prefix);
  return [...byMoment.values()].slice(0, pointsMax).map((changes) => {
    const keys = [...new Set(changes.map(({ kv }) => keyText(bytesOf(kv.wireKey)).slice(length)))];
    const authors = [...new Set(changes.flatMap(({ kv }) => kv.author ?? []))];
    const isTruncated = more && changes.at(-1) === events.at(-1);
    const subject =
      keys.length === 1
        ? keys[0]
        : `${isTruncated ? 'at least ' : ''}${countOf(keys.length, 'key')}`;
    const changeKind = changes.every(({ type }) => type === 'delete') ? 'deleted' : 'written';
    return {
      time: changes[0]?.kv.writtenAt?.getTime(),
      revision: changes.at(-1)?.revision ?? 0,
      what: `${subject} ${changeKind}${authors.length === 0 ? '' : ` by ${authors.join(', ')}`}`,
    };
  });
}
