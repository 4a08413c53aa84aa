/** Simulates server faults by changing requests and responses. */
import { clone, isMessage, type Message } from '@bufbuild/protobuf';
import {
  type CompactionRequest,
  CompactionRequestSchema,
  KV,
  type PutRequest,
  PutRequestSchema,
  type RangeRequest,
  RangeRequestSchema,
  type TxnRequest,
  TxnRequestSchema,
} from '../../../../server/src/etcd/gen/rpc_pb.ts';
import { type RpcCall, rpcCall } from '../../../../server/test/support/store-requests/messages.ts';
import type { ComparedApi, Outcome } from './compared-api.ts';
import { asObject, type JsonObject, numberAt } from './json.ts';
import type { WatchMessage } from './rpc-request.ts';
import type { WatchEntry, WatchStream } from './watch-stream.ts';

type Create = Extract<
  NonNullable<WatchMessage['request']['requestUnion']>,
  { case: 'createRequest' }
>['value'];

export interface Fault {
  readonly request?: (call: RpcCall, api: ComparedApi) => RpcCall | Promise<RpcCall>;
  readonly outcome?: (call: RpcCall, outcome: Outcome) => Outcome;
  readonly create?: (create: Create) => Create;
  readonly log?: (entries: readonly WatchEntry[]) => WatchEntry[];
}

export function plant(fault: Fault): (api: ComparedApi) => ComparedApi {
  return (api) => ({
    name: api.name,
    call: async (call) => {
      const outcome = await api.call((await fault.request?.(call, api)) ?? call);
      return fault.outcome?.(call, outcome) ?? outcome;
    },
    stream: (number) => withFault(api.stream(number), fault),
    caughtUp: () => api.caughtUp(),
    closeStreams: () => api.closeStreams(),
    close: () => api.close(),
  });
}

function withFault(stream: WatchStream, { log, create }: Fault): WatchStream {
  return new Proxy(stream, {
    get: (target, name) => {
      if (name === 'logs' && log !== undefined) {
        return new Map([...target.logs].map(([id, entries]) => [id, log(entries)]));
      }
      if (name === 'send' && create !== undefined) {
        return (request: WatchMessage['request']) => target.send(withCreate(request, create));
      }
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}

function withCreate(
  request: WatchMessage['request'],
  change: (create: Create) => Create,
): WatchMessage['request'] {
  const union = request.requestUnion;
  if (union?.case !== 'createRequest') return request;
  return { requestUnion: { case: 'createRequest', value: change(union.value) } };
}

export function answersOf(name: string, change: (answer: JsonObject, call: RpcCall) => JsonObject) {
  return (call: RpcCall, outcome: Outcome): Outcome =>
    call.method.name === name
      ? { ...outcome, answers: outcome.answers.map((each) => change(asObject(each), call)) }
      : outcome;
}

export function without(name: string): (answer: JsonObject) => JsonObject {
  return ({ [name]: _, ...rest }) => rest;
}

type Change<Request> = (request: Request, api: ComparedApi) => void | Promise<void>;

function changed<Request extends Message>(
  is: (message: Message) => message is Request,
  change: Change<Request>,
): NonNullable<Fault['request']> {
  return async (call, api) => {
    const request: Message = clone(call.method.input, call.request);
    if (!is(request)) return call;
    await change(request, api);
    return { ...call, request };
  };
}

export const eachPut = (change: Change<PutRequest>) =>
  changed((message) => isMessage(message, PutRequestSchema), change);
export const eachRange = (change: Change<RangeRequest>) =>
  changed((message) => isMessage(message, RangeRequestSchema), change);
export const eachCompaction = (change: Change<CompactionRequest>) =>
  changed((message) => isMessage(message, CompactionRequestSchema), change);
export const eachTxn = (change: Change<TxnRequest>) =>
  changed((message) => isMessage(message, TxnRequestSchema), change);

export async function exists(api: ComparedApi, key: Uint8Array): Promise<boolean> {
  const { answers } = await api.call(rpcCall(KV.method.range, { key }));
  return numberAt(answers[0], 'count') > 0;
}
