import { type Client, KeyHistory, type KeyValue, type WatchEvent } from '@lockstep/client';
import {
  type ByteString,
  describedFolder,
  schemaKeyStart,
  textFromBytes,
} from '@lockstep/client/internal/protocol';
import { cursorAt } from '../history/history-cursor.ts';
import { isInternal } from '../keys/key-index.ts';
import { type KeyRange, keyAfter, selectorOf } from '../keys/key-range.ts';
import { bytesOf } from '../page/previews.ts';
import { commonFolder } from '../page/url-fragment.ts';

/**
 * Returns the single key that a revision changed, or the innermost folder that contains all of its
 * keys. The page may list only some of them, such as one half of a rename.
 * @param readable the keys that the user may read.
 */
export async function scopeOfChange(
  client: Client,
  readable: readonly KeyRange[],
  { key, modRevision }: { readonly key: ByteString; readonly modRevision: number },
): Promise<{ readonly from: string; readonly exact: boolean }> {
  const keys = new Set([key]);
  const note = (kv: KeyValue, { from, to }: KeyRange): void => {
    const written = bytesOf(kv.wireKey);
    if (written.startsWith(schemaKeyStart))
      keys.add(written.slice(schemaKeyStart.length) as ByteString);
    // Skip internal keys, except for type metadata, which can change the type of any key in its
    // folder. Skip that too if the user may read only the metadata key and not its folder.
    else if (describedFolder(written) === undefined ? !isInternal(kv) : to !== keyAfter(from))
      keys.add(written);
  };
  for (const range of readable) {
    let before: WatchEvent | undefined = cursorAt(modRevision);
    while (before?.revision === modRevision) {
      const options = { before, keysOnly: true, limit: 1_000 } as const;
      const { events, more } = await new KeyHistory(client).changes(selectorOf(range), options);
      for (const { revision, kv: written } of events)
        if (revision === modRevision) note(written, range);
      before = more ? events.at(-1) : undefined;
    }
  }
  const exact = keys.size === 1 && describedFolder(key) === undefined;
  return { from: textFromBytes(exact ? key : commonFolder(key, keys)) ?? '', exact };
}
