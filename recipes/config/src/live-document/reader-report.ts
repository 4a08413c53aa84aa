import type { Client, LiveCache } from '@lockstep/client';
import { processGlobal, reportReader } from '@lockstep/client/internal';
import type { ReaderState } from '@lockstep/client/internal/protocol';

/** A busy folder causes at most one report in this time. */
const intervalMs = 250;
const rejectedKeysMax = 10;

/** Shared with other copies of this package, whose documents may use the same connection. */
const ids = processGlobal('readerIds', () => ({ last: 0 }));

/**
 * Tells the member what a document uses, after each change and each reconnection, for
 * `lockstep readers` and `import --wait`.
 */
export function reportChanges(
  client: Client,
  cache: LiveCache,
  folders: readonly string[],
  stateOf: () => ReaderState,
): void {
  const readerId = ++ids.last;
  let sentAt = Number.NEGATIVE_INFINITY;
  let cancel: (() => void) | undefined;
  const send = (): void => {
    cancel = undefined;
    sentAt = client.clock.now();
    const state = stateOf();
    const rejectedKeys = state.rejectedKeys?.slice(0, rejectedKeysMax);
    reportReader(client, { readerId, folders, ...state, rejectedKeys });
  };
  cache.subscribe(() => {
    if (cache.isClosed) {
      cancel?.();
      send();
    } else
      cancel ??= client.clock.after(Math.max(0, sentAt + intervalMs - client.clock.now()), send);
  });
  send();
}
