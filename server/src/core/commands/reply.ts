import type { Alarm } from '@lockstep/client/protocol';
import type { AuthRefusal } from '../auth/auth-table.ts';
import type { RegistrationRefusal } from '../cluster/member-table.ts';
import { type PairTotals, shownTxn, totalsOf } from '../messages/reply-pairs.ts';
import type { DeleteRangeReply, LeaseGrantReply, PutReply, TxnReply } from '../model.ts';
import type { RequestRefusal } from '../mvcc/txn.ts';

/**
 * A refused request is a value, not an exception: `apply` never throws because of a user's request.
 */
export interface Refusal {
  readonly type: 'refused';
  readonly code:
    | RequestRefusal
    | AuthRefusal
    | 'lease_exists'
    | 'no_space'
    | 'client_expired'
    | 'reply_evicted'
    | 'too_many_requests'
    | 'schema_check_old'
    | 'cluster_too_old';
  readonly compactRevision?: number;
  readonly revision?: number | undefined;
}

export type Reply =
  | Refusal
  | ({ readonly type: 'put' } & PutReply)
  | ({ readonly type: 'deleteRange' } & DeleteRangeReply)
  | ({ readonly type: 'txn' } & TxnReply)
  | ({ readonly type: 'leaseGrant' } & LeaseGrantReply)
  /** `ttls` has the TTL of each requested lease, in order; 0 if the lease doesn't exist. */
  | { readonly type: 'leaseRenew'; readonly ttls: readonly number[] }
  | { readonly type: 'registerClient'; readonly clientId: string }
  | { readonly type: 'clearAlarm'; readonly alarms: readonly Alarm[] }
  | { readonly type: 'hashCheck'; readonly check: number }
  | { readonly type: 'register'; readonly refused: RegistrationRefusal | undefined }
  | { readonly type: 'done' };

/** Returns a reply as it is recorded, without the values that its response leaves out. */
export function storedReply(reply: Reply): Reply {
  return reply.type === 'txn' ? shownTxn(reply) : reply;
}

const pairOverheadBytes = 32;

/**
 * Estimates the size of a recorded reply. All builds in a cluster must agree on it, because it
 * determines which replies are dropped.
 */
export function replyBytes(reply: Reply): number {
  if (reply.type !== 'txn') return pairsBytes(totalsOf(reply));
  let bytes = pairOverheadBytes;
  for (const { type, reply: inner } of reply.results) {
    bytes += pairOverheadBytes;
    if (type === 'txn') bytes += replyBytes({ type, ...inner });
    // Count the key-value pairs in the result. A put that returns none skips even the list
    // overhead.
    else if (type !== 'put' || inner.prevKv !== undefined) bytes += pairsBytes(totalsOf(inner));
  }
  return bytes;
}

function pairsBytes({ pairs, shownBytes }: PairTotals): number {
  return shownBytes + (1 + pairs) * pairOverheadBytes;
}
