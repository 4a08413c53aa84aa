import { assert } from '../../../server/src/core/base/assert.ts';

const windowMs = 100;
/** A busy member sends less than a hundred per window. */
const messagesMax = 1_000;

/**
 * Limits the number of messages. When the network duplicates frames, two members with contradicting
 * state can send more messages in every round trip, and the run would never end.
 */
export class MessageRate {
  readonly #sent = new Map<string, { window: number; messages: number }>();

  /** @throws InvariantError if a member exceeds the limit within a window. */
  count(host: string, messages: number, now: number): void {
    const window = Math.floor(now / windowMs);
    const before = this.#sent.get(host);
    const total = messages + (before?.window === window ? before.messages : 0);
    this.#sent.set(host, { window, messages: total });
    assert(total <= messagesMax, `liveness: ${host} sent ${total} messages within ${windowMs} ms`);
  }
}
