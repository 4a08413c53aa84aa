/** The key-value pairs in replies. */
import type { ByteString } from '@lockstep/client/protocol';
import type { DeleteRangeReply, KeyValue, RangeReply, TxnReply } from './requests.ts';

export function withoutValue(kv: KeyValue): KeyValue {
  return { ...kv, value: '' as ByteString };
}

/** Returns a copy of the pairs of a small reply, whose values may be hidden. */
export function pairsIn(reply: object): readonly KeyValue[] {
  if (!('results' in reply)) return ownPairs(reply);
  return (reply as TxnReply).results.flatMap((result) => pairsIn(result.reply));
}

function ownPairs(reply: object): readonly KeyValue[] {
  if ('kvs' in reply) return (reply as RangeReply).kvs;
  if ('prevKvs' in reply) return (reply as DeleteRangeReply).prevKvs;
  return 'prevKv' in reply && reply.prevKv !== undefined ? [reply.prevKv as KeyValue] : [];
}

export interface PairTotals {
  pairs: number;
  /** The size of the keys and values that the response contains. */
  shownBytes: number;
  /** The size of the values that it leaves out, but keeps in memory. */
  hiddenBytes: number;
  /** See {@link RangeReply.isOmitted}. */
  hasOmittedRange: boolean;
}

export function totalsOf(
  reply: object,
  totals: PairTotals = { pairs: 0, shownBytes: 0, hiddenBytes: 0, hasOmittedRange: false },
): PairTotals {
  if ('results' in reply) {
    for (const result of (reply as TxnReply).results) totalsOf(result.reply, totals);
    return totals;
  }
  const { hidesValues, isOmitted } = reply as Partial<RangeReply>;
  if (isOmitted) totals.hasOmittedRange = true;
  for (const { key, value } of ownPairs(reply)) {
    totals.pairs++;
    totals.shownBytes += key.length;
    if (hidesValues) totals.hiddenBytes += value.length;
    else totals.shownBytes += value.length;
  }
  return totals;
}

/** Returns a small range as its response shows it. */
export function shownRange(reply: RangeReply): RangeReply {
  const { kvs, more, count, hidesValues } = reply;
  return hidesValues ? { kvs: kvs.map(withoutValue), more, count } : reply;
}

/** Returns a small transaction's reply as its response shows it. */
export function shownTxn<Reply extends TxnReply>(txn: Reply): Reply {
  const results = txn.results.map((result) => {
    if (result.type === 'range') return { ...result, reply: shownRange(result.reply) };
    return result.type === 'txn' ? { ...result, reply: shownTxn(result.reply) } : result;
  });
  return { ...txn, results };
}
