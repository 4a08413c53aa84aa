import type { Message } from '../../core/raft/message.ts';
import type { Cancel, Clock } from '../../io-interfaces.ts';
import type { Links } from './links.ts';

/** The longest that a notice, and therefore a follower's watch events, can be delayed. */
export const holdMs = 2;
/**
 * A follower's notices are not delayed for this long after it handles a write or linearizable read.
 */
const activeMs = 1_000;

/**
 * Sends a member's Raft messages, briefly delaying commit notices that nobody is waiting for. When
 * a client writes continuously, the next append follows each notice within a fraction of a
 * millisecond. Sending them together wakes the follower once instead of twice.
 */
export class CommitNotices {
  readonly #links: Pick<Links, 'post' | 'flush'>;
  readonly #clock: Pick<Clock, 'monotonicMs' | 'every'>;
  /** When each follower last sent a request on behalf of a client. */
  readonly #activeAtMs = new Map<string, number>();
  #held: Message[] = [];
  #noticeAtMs = Number.NEGATIVE_INFINITY;
  /** True if an append has followed the last notice within {@link holdMs}. */
  #isUnderLoad = false;
  #cancel: Cancel | undefined;

  constructor(links: Pick<Links, 'post' | 'flush'>, clock: Pick<Clock, 'monotonicMs' | 'every'>) {
    this.#links = links;
    this.#clock = clock;
  }

  received({ type, from }: Message): void {
    if (type === 'forwardedProposal' || type === 'readIndexRequest')
      this.#activeAtMs.set(from, this.#clock.monotonicMs());
  }

  post(message: Message): void {
    if (message.type === 'commitNotice') return this.#postNotice(message);
    if (message.type === 'appendRequest')
      this.#isUnderLoad = this.#clock.monotonicMs() - this.#noticeAtMs < holdMs;
    this.#release();
    this.#links.post(message);
  }

  close(): void {
    this.#cancel?.();
  }

  #postNotice(notice: Message): void {
    this.#noticeAtMs = this.#clock.monotonicMs();
    const activeAtMs = this.#activeAtMs.get(notice.to) ?? Number.NEGATIVE_INFINITY;
    if (!this.#isUnderLoad || this.#noticeAtMs - activeAtMs < activeMs)
      return this.#links.post(notice);
    this.#held.push(notice);
    this.#cancel ??= this.#clock.every(holdMs, () => {
      this.#isUnderLoad = false;
      this.#release();
      this.#links.flush();
    });
  }

  #release(): void {
    if (this.#cancel === undefined) return;
    this.#cancel();
    this.#cancel = undefined;
    for (const notice of this.#held) this.#links.post(notice);
    this.#held = [];
  }
}
