import type {
  CountQueueParams,
  CountQueueResult,
  PutParams,
  ResultOf,
  TurnNotice,
  TurnRule,
  TurnState,
} from '@lockstep/client/protocol';
import { TransientMap } from '../base/transient-map.ts';
import type { CallOptions } from '../calls/call.ts';
import type { Client } from '../core/client.ts';
import { type Wire, wireOf } from '../core/client-internals.ts';

const acceptHandoff = '"handoff":true';

/**
 * Whether a lock queue entry is still blocked, according to the member's response and its later
 * notification [W-43].
 */
export class Turn {
  /** The response's revision. For a new entry, this is its create revision. */
  revision = 0;
  /**
   * Whether the entry is unblocked `now`, `later` or `never`. Undefined if the member didn't report
   * it.
   */
  state: TurnState['turn'] | undefined;
  ahead: TurnState['ahead'];
  /**
   * Set by the notification: true if the entry is now unblocked, false if the member must be
   * queried again.
   */
  hasCome: boolean | undefined;
  /** Called when {@link hasCome} is set. */
  wake: (() => void) | undefined;
}

/**
 * Sends a client's lock queue requests, and routes each `watch.turn` notification to the waiting
 * entry.
 */
export class Turns {
  static readonly #byClient = new WeakMap<Client, Turns>();
  readonly #wire: Wire;
  /**
   * The entries awaiting a notification, by key. They are added when the request is sent, because a
   * notification may be handled before the response.
   */
  readonly #expected = new TransientMap<unknown, Turn>();

  private constructor(wire: Wire) {
    this.#wire = wire;
    // Chain to any existing handler, because several copies of this package may share one client.
    const others = wire.onTurn;
    wire.onTurn = (notice) => {
      others?.(notice);
      if (notice === undefined) this.#invalidateAll();
      else this.#onNotice(notice);
    };
    wire.whenReplaced.add(() => this.#invalidateAll());
  }

  static of(client: Client): Turns {
    const known = Turns.#byClient.get(client);
    if (known !== undefined) return known;
    const made = new Turns(wireOf(client));
    Turns.#byClient.set(client, made);
    return made;
  }

  /**
   * Creates a queue entry.
   * @param rule a {@link TurnRule} as JSON.
   * @param takesHandoff whether its turn may come before the holder's release has committed.
   * @throws the errors of a put.
   */
  enter(put: PutParams, rule: string, call: CallOptions, takesHandoff = false): Promise<Turn> {
    const handoff = takesHandoff ? acceptHandoff : '';
    return this.#expect(
      put.key,
      this.#wire.requests.call('kv.put', put, call, true, rule, handoff),
    );
  }

  /**
   * Deletes a queue entry.
   * @param announces true to hand the lock over without waiting for the commit [W-48].
   * @throws the errors of a deletion.
   */
  leave(key: string, announces = false): Promise<ResultOf<'kv.deleteRange'>> {
    const { requests, store } = this.#wire;
    const handoff = announces ? `"handoffAfter":${store.seenRevision}` : '';
    return requests.call('kv.deleteRange', { key }, {}, true, undefined, handoff);
  }

  /** Returns a marker for {@link hasSettledWrites}. */
  markWrites(): number {
    return this.#wire.requests.failedWrites;
  }

  /**
   * Returns whether every write since the marker was answered with success. Any other write may
   * still commit.
   */
  hasSettledWrites(marker: number): boolean {
    const { unansweredWrites, failedWrites } = this.#wire.requests;
    return unansweredWrites === 0 && failedWrites === marker;
  }

  /**
   * Asks whether an existing entry is still blocked.
   * @throws UnavailableError if the connection is lost; any read error.
   */
  ask(
    key: string,
    createRevision: number,
    turn: TurnRule,
    call: CallOptions,
    takesHandoff = false,
  ): Promise<Turn> {
    const params = { key, createRevision, turn };
    const handoff = takesHandoff ? acceptHandoff : '';
    return this.#expect(
      key,
      this.#wire.requests.call('watch.turn', params, call, false, undefined, handoff),
    );
  }

  /** Counts a queue's entries on the member. @throws any read error. */
  count(params: CountQueueParams, call: CallOptions): Promise<CountQueueResult> {
    return this.#wire.requests.call('kv.countQueue', params, call);
  }

  #expect(key: unknown, result: Promise<ResultOf<'kv.put'>>): Promise<Turn> {
    const turn = new Turn();
    this.#expected.set(key, turn);
    return result.then(
      ({ header, turn: state, ahead, turnRevision }) => {
        if (turnRevision !== undefined) this.#wire.store.received(turnRevision);
        if (state !== 'later') this.#expected.delete(key);
        turn.revision = header.revision;
        turn.state = state;
        turn.ahead = ahead;
        return turn;
      },
      (error: unknown) => {
        this.#expected.delete(key);
        throw error;
      },
    );
  }

  #onNotice({ key, revision }: Partial<TurnNotice>): void {
    const turn = this.#expected.get(key);
    if (turn === undefined) return;
    this.#expected.delete(key);
    if (revision !== undefined) this.#wire.store.received(revision);
    turn.hasCome = revision !== undefined;
    turn.wake?.();
  }

  #invalidateAll(): void {
    for (const key of [...this.#expected.keys()]) this.#onNotice({ key: key as string });
  }
}
