import type { Bytes, KeyValue } from '@lockstep/client';
import { type Relation, relationTo, type TurnRule } from '@lockstep/client/internal';
import type { QueueKind } from './name.ts';

export interface QueueRules {
  /** Part of the keys of entries, so that queues of different kinds can have the same name. */
  readonly kind?: QueueKind | undefined;
  /** The prefix of the keys of entries. */
  readonly prefix: string;
  /** The prefix of all keys that can block an entry. */
  readonly scope: string;
  /** The rule by which a member decides when the entry is unblocked. */
  readonly turn: { readonly rule: TurnRule; readonly json: string };
  /** True if a holder may hand over before its release has committed; see `early-handoff.ts`. */
  readonly handsOffEarly?: boolean | undefined;
  /**
   * Returns the value of an entry.
   * @param hasTurn true if the entry does not have to wait any more.
   */
  value(hasTurn: boolean): Bytes;
  /** Applies `turn` to a key that the client has read. */
  judge(older: KeyValue): Relation;
  /**
   * Returns a second key for the entry with this id, which is written and deleted together with the
   * entry.
   */
  beside?(id: string): { readonly key: string; readonly value: string };
}

/** Returns the rules for an entry that waits for the older entries of these queues. */
export function waitsBehind(
  rule: TurnRule & { readonly kind: QueueKind },
): Pick<QueueRules, 'kind' | 'turn' | 'judge'> {
  return {
    kind: rule.kind,
    turn: { rule, json: JSON.stringify(rule) },
    judge: ({ wireKey: key, wireValue, lease }) =>
      typeof key === 'string'
        ? relationTo(rule, { key, lease, value: typeof wireValue === 'string' ? wireValue : '' })
        : 'unrelated',
  };
}
