import { Turns } from '@lockstep/client/internal';
import type { QueueEntry } from '../queue/queue-entry.ts';

/**
 * Decides whether a holder may announce its release, which lets the next one start while the
 * holder's entry still exists. The entry then no longer fences anything, so the holder must be sure
 * that no write that it guards can still commit. A lock that was lost, forcibly released, acquired
 * with others or held by `lockstep lock` changes hands at the commit.
 */
export class EarlyHandoff {
  readonly #turns: Turns;
  readonly #writesMarker: number;
  #isExposed = false;

  private constructor(turns: Turns) {
    this.#turns = turns;
    this.#writesMarker = turns.markWrites();
  }

  /** Call it when the lock is granted. Returns undefined for locks that never hand over early. */
  static of([entry, ...more]: readonly QueueEntry[]): EarlyHandoff | undefined {
    if (entry?.rules.handsOffEarly !== true || more.length > 0) return undefined;
    return new EarlyHandoff(Turns.of(entry.session.client));
  }

  /** Notes that user code has what it takes to guard writes that this client can't see. */
  expose(): void {
    this.#isExposed = true;
  }

  get isSafe(): boolean {
    return !this.#isExposed && this.#turns.hasSettledWrites(this.#writesMarker);
  }
}
