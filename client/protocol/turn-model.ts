/** How an entry in the queue of a lock or election learns that it has its turn. Protocol [W-43] to [W-46]. */

import type { WireBytes } from './bytes.ts';
import { isQueueKeyOf, kindInQueueKey } from './key-names.ts';
import { type Header, type LeaseId, noLease } from './model.ts';

/** Selects the older entries for which an entry waits. */
export interface TurnRule {
  /** The prefixes of their keys. */
  readonly queues: readonly string[];
  /** Entries of another kind are ignored. */
  readonly kind: string;
  /** If this field is true in the JSON value of an entry, neither that entry nor any older one blocks. */
  readonly clearedBy?: string | undefined;
}

/** Turns `kv.put` into the request for a lock. Only over WebSocket. */
export interface TurnOption {
  readonly turn?: TurnRule | undefined;
}

export interface WatchTurnParams {
  readonly key: WireBytes;
  readonly createRevision: number;
  readonly turn: TurnRule;
}

export interface TurnState {
  /** `later`: the notification `watch.turn` follows. `never`: the entry does not exist. */
  readonly turn: 'now' | 'later' | 'never';
  /** With `later`, the key of the entry directly ahead. */
  readonly ahead?: WireBytes | undefined;
}

/** Absent if the put had no `turn`, or if the client has to ask with `watch.turn`. */
export type PutTurn = { readonly [Name in keyof TurnState]?: TurnState[Name] | undefined };

export interface WatchTurnResult extends TurnState {
  readonly header: Header;
}

/** Notification `watch.turn`: sent once for each result with `later`. */
export interface TurnNotice {
  readonly key: WireBytes;
  /** The revision at which the entry had its turn. If it is absent, the client has to ask again. */
  readonly revision?: number | undefined;
}

/**
 * How an older key affects a queue entry. `blocks`: the entry waits until the key is deleted. `clears`: neither this key nor
 * any older key blocks. `unrelated`: the next older key decides.
 */
export type Relation = 'blocks' | 'clears' | 'unrelated';

interface OlderKey {
  readonly key: string;
  readonly value: string;
  readonly lease: LeaseId;
}

/** The key must be encoded as the prefixes of the rule are. */
export function relationTo(rule: TurnRule, { key, value, lease }: OlderKey): Relation {
  const start = key.lastIndexOf('/') + 1;
  if (lease === noLease || !rule.queues.includes(key.slice(0, start))) return 'unrelated';
  const last = key.slice(start);
  const isEntry = isQueueKeyOf(lease, last) && (kindInQueueKey(last) ?? rule.kind) === rule.kind;
  if (!isEntry) return 'unrelated';
  return rule.clearedBy !== undefined && isTrueIn(value, rule.clearedBy) ? 'clears' : 'blocks';
}

function isTrueIn(json: string, field: string): boolean {
  try {
    return JSON.parse(json)[field] === true;
  } catch {
    return false;
  }
}
