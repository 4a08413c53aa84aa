import type * as client from '@lockstep/client';
import type { Client, Compare, KeyValue, Operation } from '@lockstep/client';
import type {
  Answer,
  Condition,
  Keys,
  Pair,
  Request,
  RequestOp,
  TxnOp,
} from '../../support/checkers/history.ts';

/** A version of the client library. */
export type Library = Pick<
  typeof client,
  'Client' | 'LockstepError' | 'WatchCompactedError' | 'compare' | 'op'
>;

/** Returns the endpoints in an order that begins with another one for each client. */
export function startingAt(client: number, endpoints: readonly string[]): string[] {
  const first = client % endpoints.length;
  return [...endpoints.slice(first), ...endpoints.slice(0, first)];
}

interface Answered {
  readonly revision: number;
  readonly answer: Answer;
}

export async function answerOf(
  { client, library }: { readonly client: Client; readonly library: Library },
  request: Request,
): Promise<Answered> {
  switch (request.type) {
    case 'range': {
      const { revision, limit, isSerializable: serializable } = request;
      const options = { ...defined({ revision, limit, serializable }) };
      const reply = await client.range(selector(request), options);
      return { revision: reply.header.revision, answer: rangeAnswer(reply) };
    }
    case 'put': {
      const { key, value, lease, prevKv } = request;
      const reply = await client.put(key, value, defined({ lease, prevKv }));
      return { revision: reply.header.revision, answer: putAnswer(reply) };
    }
    case 'delete': {
      const { prevKv } = request;
      const reply = await client.delete(selector(request), defined({ prevKv }));
      return { revision: reply.header.revision, answer: deleteAnswer(reply, prevKv) };
    }
    case 'txn': {
      const { header, succeeded, results } = await client.txn(branches(library, request));
      return { revision: header.revision, answer: { type: 'txn', succeeded, answers: results } };
    }
    case 'grant': {
      const { header, id } = await client.leases.grant({ ttl: request.ttlMs / 1_000 });
      return { revision: header.revision, answer: { type: 'grant', lease: id } };
    }
    case 'renew': {
      const ttl = await client.leases.keepAlive(request.lease);
      // A keep-alive creates no revision, and the client returns none.
      const revision = client.seenRevision;
      return { revision, answer: { type: 'renew', ttlMs: ttl * 1_000 } };
    }
    case 'revoke': {
      const { header } = await client.leases.revoke(request.lease);
      return { revision: header.revision, answer: { type: 'done' } };
    }
    case 'compact': {
      const { header } = await client.compact(request.revision);
      return { revision: header.revision, answer: { type: 'done' } };
    }
  }
}

export function pairOf(kv: KeyValue): Pair {
  const { key, value, createRevision, modRevision, version, lease } = kv;
  const pair = { key, value, createRevision, modRevision, version };
  return lease === '0' ? pair : { ...pair, lease };
}

function branches(library: Library, { compare, success, failure }: TxnOp) {
  return {
    compare: compare.map((condition) => comparison(library, condition)),
    success: success.map((request) => operation(library, request)),
    failure: failure.map((request) => operation(library, request)),
  };
}

function comparison({ compare }: Library, { key, target, operator, operand }: Condition): Compare {
  switch (target) {
    case 'value':
      return compare.value(key, operator, String(operand));
    case 'mod':
      return compare.modRevision(key, operator, Number(operand));
    case 'create':
      return compare.createRevision(key, operator, Number(operand));
    case 'version':
      return compare.version(key, operator, Number(operand));
  }
}

function operation(library: Library, request: RequestOp): Operation<Answer> {
  const { op } = library;
  switch (request.type) {
    case 'range': {
      const { revision, limit } = request;
      return op.range(selector(request), defined({ revision, limit })).map(rangeAnswer);
    }
    case 'put':
      return op
        .put(request.key, request.value, defined({ lease: request.lease, prevKv: request.prevKv }))
        .map(putAnswer);
    case 'delete':
      return op
        .delete(selector(request), defined({ prevKv: request.prevKv }))
        .map((reply) => deleteAnswer(reply, request.prevKv));
    case 'txn':
      return op
        .txn(branches(library, request))
        .map(({ succeeded, results }) => ({ type: 'txn', succeeded, answers: results }));
  }
}

function rangeAnswer(reply: {
  readonly kvs: readonly KeyValue[];
  readonly count: number;
  readonly more: boolean;
}): Answer {
  const { kvs, count, more } = reply;
  return { type: 'range', pairs: kvs.map(pairOf), count, more };
}

function putAnswer({ prevKv }: { readonly prevKv: KeyValue | undefined }): Answer {
  return { type: 'put', ...(prevKv === undefined ? {} : { prev: pairOf(prevKv) }) };
}

function deleteAnswer(
  reply: { readonly deleted: number; readonly prevKvs: readonly KeyValue[] },
  prevKv: boolean | undefined,
): Answer {
  const prev = prevKv === true ? { prev: reply.prevKvs.map(pairOf) } : {};
  return { type: 'delete', deleted: reply.deleted, ...prev };
}

function selector({ key, rangeEnd }: Keys): { readonly key: string; readonly rangeEnd?: string } {
  return { key, ...defined({ rangeEnd }) };
}

/** Removes undefined values, which the option types of the client do not accept. */
function defined<Options extends Record<string, unknown>>(
  options: Options,
): { [Key in keyof Options]?: Exclude<Options[Key], undefined> } {
  const entries = Object.entries(options).filter(([, value]) => value !== undefined);
  // Object.fromEntries() loses the types of the entries.
  return Object.fromEntries(entries) as {
    [Key in keyof Options]?: Exclude<Options[Key], undefined>;
  };
}

/** Returns the key-value pairs in an answer, without previous values. */
export function pairsIn(answer: Answer): readonly Pair[] {
  if (answer.type === 'range') return answer.pairs;
  return answer.type === 'txn' ? answer.answers.flatMap(pairsIn) : [];
}
