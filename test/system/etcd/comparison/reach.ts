import { create } from '@bufbuild/protobuf';
import { type ByteString, limits } from '@lockstep/client/internal/protocol';
import { WatchCreateRequestSchema } from '../../../../server/src/etcd/gen/rpc_pb.ts';
import { formOf } from '../../../../server/test/support/store-requests/key-space.ts';
import type { Outcome } from './compared-api.ts';
import type { Planned } from './generator.ts';
import { asArray, asObject, field, type Json, type JsonObject, jsonOf, numberAt } from './json.ts';
import { requiredReach } from './required.ts';
import type { WatchMessage } from './rpc-request.ts';
import type { WatchStream } from './watch-stream.ts';

const operations: Readonly<Record<string, readonly [name: string, answer: string]>> = {
  requestRange: ['Range', 'responseRange'],
  requestPut: ['Put', 'responsePut'],
  requestDeleteRange: ['DeleteRange', 'responseDeleteRange'],
  requestTxn: ['Txn', 'responseTxn'],
};
/** Fields that are not options of a request. */
const content = /^(key|value|rangeEnd|compare|success|failure|sortOrder|sortTarget|filters)$/;

/** Counts the request types and response fields that a comparison covered. */
export class Reach {
  readonly #counts = new Map<string, number>();

  count(name: string): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
  }

  call({ rpc, sequence }: Planned, { code, message, answers }: Outcome): void {
    if (rpc.kind !== 'call') return;
    const { name, input } = rpc.method;
    this.count(`call ${name}`);
    if (sequence !== undefined) this.count(`sequence ${sequence}`);
    const request = asObject(jsonOf(input, rpc.request));
    const text = JSON.stringify(request);
    if (/"-\d/.test(text)) this.count(`negative numbers in ${name}`);
    if (/"9223372036854775807"/.test(text)) this.count(`the largest number in ${name}`);
    if (code !== 0) this.count(`error ${name}: ${code} ${message}`);
    else if (name.startsWith('Lease')) this.#lease(name, request, asObject(answers[0]));
    else if (/^(Range|Put|DeleteRange|Txn)$/.test(name)) {
      this.#operation('', name, request, asObject(answers[0]));
    }
  }

  #lease(name: string, request: JsonObject, answer: JsonObject): void {
    const ttl = numberAt(answer, 'TTL');
    if (name === 'LeaseGrant') {
      if (ttl !== numberAt(request, 'TTL')) this.count('LeaseGrant with a TTL that is too short');
      if (ttl === 9_000_000_000) this.count('LeaseGrant with the longest TTL');
    } else if (name === 'LeaseKeepAlive' || name === 'LeaseTimeToLive') {
      if (ttl <= 0) this.count(`${name} of no lease`);
      if (asArray(answer.keys).length > 0) this.count(`${name} with keys`);
    }
  }

  /** @param where the prefix of operations in a transaction. */
  #operation(where: string, name: string, request: JsonObject, answer: JsonObject): void {
    const prefix = `${where}${name}`;
    if (name === 'Range' || name === 'DeleteRange') this.count(`${prefix} of ${formIn(request)}`);
    this.#options(prefix, request);
    if (name === 'Txn') this.#txn(request, answer);
    else if (asArray(answer.kvs).length > 1) this.count(`${prefix} returns several pairs`);
    for (const what of Object.keys(answer)) {
      if (!/^(header|kvs|count|responses)$/.test(what)) this.count(`${prefix} returns ${what}`);
    }
    if (name === 'DeleteRange' && answer.deleted === undefined) this.count(`${prefix} of nothing`);
    if (name === 'Txn' && answer.succeeded === undefined) this.count(`${prefix} fails`);
  }

  #options(prefix: string, request: JsonObject): void {
    for (const name of Object.keys(request)) {
      if (!content.test(name)) this.count(`${prefix} with ${name}`);
    }
    const { sortOrder, sortTarget } = request;
    if (sortOrder !== undefined || sortTarget !== undefined) {
      this.count(`${prefix} sorted by ${sortTarget ?? 'KEY'} ${sortOrder ?? 'NONE'}`);
    }
  }

  #txn(request: JsonObject, answer: JsonObject): void {
    this.count(`Txn of depth ${depthOf(request)}`);
    if (sizeOf(request) >= limits.txnOperationsMax) this.count('Txn with the most operations');
    for (const condition of asArray(request.compare)) {
      const { target = 'VERSION', result = 'EQUAL' } = asObject(condition);
      this.count(`compare ${target} ${result}`);
      if (field(condition, 'rangeEnd') !== undefined) this.count('compare over a range');
    }
    const branch = asArray(answer.succeeded === true ? request.success : request.failure);
    for (const [at, operation] of branch.entries()) {
      for (const [kind, inner] of Object.entries(asObject(operation))) {
        const [name, response] = operations[kind] ?? ['', ''];
        const result = field(asArray(answer.responses)[at], response);
        this.#operation('in a Txn: ', name, asObject(inner), asObject(result));
      }
    }
  }

  created({ request }: WatchMessage, how: 'open' | 'refused' | 'too late'): void {
    const union = request.requestUnion;
    if (union?.case !== 'createRequest') return;
    this.count(`watch: create that is ${how}`);
    const id = BigInt(union.value.watchId ?? 0n);
    this.count(`watch: id chosen by the ${id === 0n ? 'server' : 'client'}`);
    const message = create(WatchCreateRequestSchema, union.value);
    const options = asObject(jsonOf(WatchCreateRequestSchema, message));
    if (how === 'open') this.count(`watch: create of ${formIn(options)}`);
    this.#options('watch: create', options);
    for (const filter of asArray(options.filters)) this.count(`watch: create with ${filter}`);
  }

  stream({ logs }: WatchStream): void {
    for (const entry of [...logs.values()].flat()) {
      if (!('events' in entry)) continue;
      if (entry.events.length > 1) this.count('watch: revision of several events');
      for (const event of entry.events) {
        const type = field(event, 'type') === 'DELETE' ? 'a delete' : 'a put';
        const before = field(event, 'prevKv') === undefined ? '' : ' with the pair before';
        this.count(`watch: event of ${type}${before}`);
      }
    }
  }

  /** Names in {@link requiredReach} that were not covered. */
  get missing(): readonly string[] {
    return requiredReach.filter((name) => !this.#counts.has(name));
  }

  table(): string {
    const rows = [...this.#counts].sort(([one], [other]) => (one < other ? -1 : 1));
    return rows.map(([name, count]) => `${`${count}`.padStart(7)}  ${name}`).join('\n');
  }
}

function formIn(request: JsonObject): string {
  // atob returns one character per byte, like a ByteString.
  const bytesOf = (name: string) => atob(`${request[name] ?? ''}`) as ByteString;
  return formOf({ key: bytesOf('key'), rangeEnd: bytesOf('rangeEnd') });
}

function operationsOf(txn: Json): readonly JsonObject[] {
  const branches = [...asArray(field(txn, 'success')), ...asArray(field(txn, 'failure'))];
  return branches.map(asObject);
}

function depthOf(txn: Json): number {
  const inner = operationsOf(txn).map(({ requestTxn }) =>
    requestTxn === undefined ? 0 : depthOf(requestTxn),
  );
  return 1 + Math.max(0, ...inner);
}

/** Counts the operations of nested transactions too. */
function sizeOf(txn: Json): number {
  const inner = operationsOf(txn).map(({ requestTxn }) =>
    requestTxn === undefined ? 1 : 1 + sizeOf(requestTxn),
  );
  return inner.reduce((sum, size) => sum + size, 0);
}
