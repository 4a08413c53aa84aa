import {
  type ParamsOf,
  prefixEnd,
  RequestError,
  type ResultOf,
  relationTo,
  type TurnNotice,
  type TurnRule,
  type TurnState,
  type WatchTurnParams,
  type WatchTurnResult,
  wireFromBytes,
} from '@lockstep/client/internal/protocol';
import type { Place, QueuePosition } from '../../core/queue-position.ts';
import type { Caller } from '../../service/caller.ts';
import { LockWaiters } from '../../service/lock-waiters.ts';
import type { Service } from '../../service/service.ts';
import type { Stamped } from '../../store.ts';
import { decodeKey } from './key-value-codec.ts';

type Asked = Pick<ParamsOf<'kv.put'>, 'key' | 'handoff'>;

/**
 * Protocol [W-43] to [W-46]: tracks one connection's lock queue entries, and notifies the client
 * when their turn comes.
 */
export class ConnectionTurns {
  readonly #service: Service;
  readonly #turns: LockWaiters;
  readonly #notify: (notice: TurnNotice) => void;

  constructor(service: Service, notify: (notice: TurnNotice) => void) {
    this.#service = service;
    this.#turns = new LockWaiters(service);
    this.#notify = notify;
  }

  /** Runs `watch.turn`. @throws RequestError (rejects) */
  ask(params: WatchTurnParams, caller: Caller): Promise<WatchTurnResult> {
    return this.#service.count('watch.turn', async () => {
      const { key, createRevision, turn } = params;
      const queuePosition = await this.#ask(
        params,
        parseTurnParams(key, turn)(createRevision),
        caller,
        true,
      );
      return { header: this.#service.header(queuePosition.stamp), ...stateOf(queuePosition) };
    });
  }

  /**
   * Runs `put` to create a queue entry, and adds to the result whether it is that entry's turn.
   * @throws RequestError (rejects)
   */
  async enter(
    { key, handoff }: Asked,
    turn: TurnRule,
    caller: Caller,
    put: () => Promise<ResultOf<'kv.put'>> | ResultOf<'kv.put'>,
  ): Promise<ResultOf<'kv.put'>> {
    const entryAt = parseTurnParams(key, turn);
    const result = await put();
    try {
      const queuePosition = await this.#ask(
        { key, handoff },
        entryAt(result.header.revision),
        caller,
        false,
      );
      const { revision } = queuePosition.stamp;
      // The previous holder may have written and released after the put.
      const isLater = handoff && revision > result.header.revision;
      return Object.assign(result, stateOf(queuePosition), isLater && { turnRevision: revision });
    } catch (error) {
      // The put has run, so the call must not fail. The client learns of the error from
      // `watch.turn`.
      if (!(error instanceof RequestError)) throw error;
      return result;
    }
  }

  close(): void {
    this.#turns.close();
  }

  #ask(
    { key, handoff }: Asked,
    place: Place,
    caller: Caller,
    linearizable: boolean,
  ): Promise<Stamped<QueuePosition>> {
    const onWake = (revision: number | undefined): void => this.#notify({ key, revision });
    return this.#turns.ask({ place, caller, linearizable, handoff, onWake });
  }
}

/**
 * Validates the turn params, and returns a function that describes the queue entry once its create
 * revision is known.
 * @throws RequestError `invalid_params`, `request_too_large`.
 */
function parseTurnParams(
  wireKey: TurnNotice['key'],
  turnRule: TurnRule,
): (createRevision: number) => Place {
  const key = decodeKey(wireKey, 'key');
  const prefixes = turnRule.queues.map((prefix) => decodeKey(prefix, 'queues', 'params.turn'));
  const rule = { queues: prefixes, kind: turnRule.kind, clearedBy: turnRule.clearedBy };
  const queues = prefixes.map((prefix) => ({ key: prefix, rangeEnd: prefixEnd(prefix) }));
  return (createRevision) => ({
    key,
    createRevision,
    queues,
    relationTo: (older) => relationTo(rule, older),
  });
}

function stateOf({ exists, ahead }: QueuePosition): TurnState {
  if (ahead !== undefined) return { turn: 'later', ahead: wireFromBytes(ahead) };
  return { turn: exists ? 'now' : 'never' };
}
