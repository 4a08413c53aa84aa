import { isMessage } from '@bufbuild/protobuf';
import {
  type RangeRequest,
  RangeRequestSchema,
  type TxnRequest,
  TxnRequestSchema,
} from '../../../../server/src/etcd/gen/rpc_pb.ts';
import type { Outcome } from './compared-api.ts';
import type { Difference } from './difference.ts';
import { field, type Json, numberAt } from './json.ts';

export interface BothPairs {
  readonly etcd: readonly Json[];
  readonly lockstep: readonly Json[];
  /** The number of pairs in the range, regardless of the limit. */
  readonly count: number;
}

/** Returns the key-value pairs of both responses at the difference. */
export function pairsAt({ path, outcomes }: Difference): BothPairs | undefined {
  const end = path.lastIndexOf('.kvs.');
  if (end < 0 || outcomes === undefined) return undefined;
  const names = path.slice(1, end).split('.');
  const answerOf = (outcome: Outcome): Json | undefined =>
    names.slice(1).reduce(inside, [...outcome.answers]);
  const answer = answerOf(outcomes.etcd);
  const [etcd, lockstep] = [answer, answerOf(outcomes.lockstep)].map((each) => field(each, 'kvs'));
  if (!Array.isArray(etcd) || !Array.isArray(lockstep)) return undefined;
  return { etcd, lockstep, count: numberAt(answer, 'count') };
}

function inside(json: Json | undefined, name: string): Json | undefined {
  return Array.isArray(json) ? json[Number(name)] : field(json, name);
}

/** Returns the range request of a difference: the call itself or an operation of a transaction. */
export function rangeAt({ request, path, outcomes }: Difference): RangeRequest | undefined {
  if (request.kind !== 'call' || outcomes === undefined) return undefined;
  const message = request.request;
  if (isMessage(message, RangeRequestSchema)) return message;
  if (!isMessage(message, TxnRequestSchema)) return undefined;
  const steps = [...path.matchAll(/\.responses\.(\d+)\.(response\w+)/g)];
  let txn: TxnRequest = message;
  let answer: Json | undefined = outcomes.etcd.answers[0];
  for (const [, at, kind] of steps) {
    const branch = field(answer, 'succeeded') === true ? txn.success : txn.failure;
    const operation = branch[Number(at)]?.request;
    const responses: Json | undefined = field(answer, 'responses');
    answer = Array.isArray(responses) ? field(responses[Number(at)], kind ?? '') : undefined;
    if (operation?.case === 'requestRange') return operation.value;
    if (operation?.case !== 'requestTxn') return undefined;
    txn = operation.value;
  }
  return undefined;
}
