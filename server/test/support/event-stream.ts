import type { IncomingMessage } from 'node:http';
import { createInterface } from 'node:readline';

/** The fields of an event; the text of a comment is in `comment`. */
export type EventFields = Record<string, string>;

export async function* blocksOf(response: IncomingMessage): AsyncGenerator<EventFields> {
  let fields: EventFields = {};
  for await (const line of createInterface({ input: response })) {
    if (line === '') {
      yield fields;
      fields = {};
      continue;
    }
    const colon = line.indexOf(': ');
    fields[line.slice(0, colon) || 'comment'] = line.slice(colon + 2);
  }
}

/** Skips heartbeats. */
export async function* eventsOf(response: IncomingMessage): AsyncGenerator<EventFields> {
  for await (const block of blocksOf(response)) if (block.comment !== 'heartbeat') yield block;
}

/** Keeps the values of a page whose only listener is `onmessage`. */
export class PageValues {
  readonly values = new Map<string, string>();
  /** The last event id, as the browser stores it. */
  lastEventId = '';

  async read(events: AsyncGenerator<EventFields>, isDone: () => boolean): Promise<void> {
    while (!isDone()) {
      const { value, done } = await events.next();
      if (done === true) throw new Error('the stream ended');
      this.take(value);
    }
  }

  take({ event, id, data }: EventFields): void {
    if (id !== undefined) this.lastEventId = id;
    if (data === undefined || event !== undefined) return;
    for (const { type, kv } of JSON.parse(data).events) {
      if (type === 'put') this.values.set(kv.key, kv.value);
      else this.values.delete(kv.key);
    }
  }
}
