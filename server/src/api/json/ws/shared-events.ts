import { formatWatchEvents } from '@lockstep/client/internal/protocol';
import { encoded, type Message, messageOf } from './frames.ts';

/** Enough for a few revisions, each with a few different watch IDs. */
const recentMax = 16;

interface Recent {
  readonly watchId: number;
  readonly body: string;
  message: Message;
}

/** Encodes a `watch.events` notification once for all connections that get the same bytes. */
export class SharedEvents {
  readonly #recent: Recent[] = [];

  messageOf(watchIds: readonly number[], body: string): Message {
    const [watchId] = watchIds;
    if (watchId === undefined || watchIds.length > 1)
      return messageOf(formatWatchEvents(watchIds, body), undefined);
    const found = this.#recent.find((one) => one.watchId === watchId && one.body === body);
    if (found !== undefined) {
      if (found.message.frame === undefined) found.message = encoded(found.message);
      return found.message;
    }
    const message = messageOf(formatWatchEvents(watchIds, body), undefined);
    if (this.#recent.push({ watchId, body, message }) > recentMax) this.#recent.shift();
    return message;
  }

  /** Call at intervals, so that large messages aren't kept for long. */
  clear(): void {
    this.#recent.length = 0;
  }
}
