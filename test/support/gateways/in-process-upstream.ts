import assert from 'node:assert/strict';
import {
  create,
  type DescMethod,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf';
import { emptyBytes, RequestError } from '@lockstep/client/internal/protocol';
import { encodeAnswer } from '../../../server/src/api/etcd/grpc/codec.ts';
import type {
  Call,
  Duplex,
  Method,
  ResponseSink,
} from '../../../server/src/api/etcd/grpc/method-handlers.ts';
import { etcdMethods } from '../../../server/src/api/etcd/services/all-services.ts';
import type { EtcdStream } from '../../../server/src/etcd/client/etcd-stream.ts';
import {
  KV,
  Maintenance,
  type StatusResponse,
  Watch,
} from '../../../server/src/etcd/gen/rpc_pb.ts';
import { prefixBytes } from '../../../server/src/etcd/messages/grpc-framing.ts';
import { GrpcError, grpcErrorOf } from '../../../server/src/etcd/messages/grpc-status.ts';
import { tableErrorOf } from '../../../server/src/gateway/errors.ts';
import { rangeMessage, stampOf } from '../../../server/src/gateway/kv-codec.ts';
import type { Upstream } from '../../../server/src/gateway/upstream-types.ts';
import type { UpstreamUser } from '../../../server/src/service/caller.ts';
import type { Service } from '../../../server/src/service/service.ts';
import type { KeyRange, Stamp } from '../../../server/src/store.ts';

const firstKey: KeyRange = { key: '\0' as KeyRange['key'], rangeEnd: emptyBytes };

/** Sends the requests of a gateway to the etcd API of a member in the same process. */
export class InProcessUpstream implements Upstream {
  readonly #service: Service;
  readonly #methods: ReadonlyMap<string, Method>;
  readonly isAuthEnabled = false;
  readonly isProgressExact = true;

  constructor(service: Service) {
    this.#service = service;
    const methods = etcdMethods(service, { clientScheme: 'http', peerScheme: 'http' });
    this.#methods = new Map(methods.map((method) => [`${method.service}/${method.name}`, method]));
  }

  get clusterId(): string {
    return this.#service.status().clusterId;
  }

  get stamp(): Stamp {
    const { revision, term } = this.#service.header();
    return { revision, term };
  }

  get status(): StatusResponse {
    const method = this.#methodOf(Maintenance.method.status);
    assert.ok(method.kind === 'unary');
    return messageOf(Maintenance.method.status, method.run({} as never, callWith({})));
  }

  async call<Method extends DescMethod>(
    method: Method,
    request: MessageInitShape<Method['input']>,
    _user: UpstreamUser | undefined,
  ): Promise<MessageShape<Method['output']>> {
    const known = this.#methodOf(method);
    const message = create(method.input, request) as never;
    try {
      if (known.kind === 'duplex') return await this.#firstAnswer(method, known.run, message);
      if (known.kind === 'streaming') throw new Error(`${method.name} is a stream`);
      return messageOf(method, await known.run(message, callWith({})));
    } catch (error) {
      throw refusalOf(error);
    }
  }

  async callEncoded(method: DescMethod, message: Uint8Array): Promise<Buffer> {
    const answer = await this.call(method, fromBinary(method.input, message), undefined);
    return Buffer.from(toBinary(method.output, answer));
  }

  note(): void {}

  /** Half-closes the stream after one request, as the client for etcd does for lease renewals. */
  #firstAnswer<Method extends DescMethod>(
    method: Method,
    run: Duplex<never, unknown>,
    message: never,
  ): Promise<MessageShape<Method['output']>> {
    return new Promise((resolve, reject) => {
      const answers: ResponseSink<unknown> = {
        canSend: () => true,
        onWritable: () => {},
        send: (answer) => resolve(messageOf(method, answer)),
        sendEncoded: (...parts) => resolve(decoded(method, Buffer.concat(parts))),
        end: (error) => reject(error ?? new Error('the call ended without a response')),
      };
      const requests = run(callWith({}), answers);
      void requests.take(message);
      requests.ended();
    });
  }

  #methodOf(method: DescMethod): Method {
    const found = this.#methods.get(`${method.parent.typeName}/${method.name}`);
    if (found === undefined) throw new Error(`unknown method ${method.name}`);
    return found;
  }

  async openWatch(): Promise<EtcdStream<typeof Watch.method.watch>> {
    const method = this.#methodOf(Watch.method.watch);
    assert.ok(method.kind === 'duplex');
    const stream: unknown = new InProcessStream(Watch.method.watch, method.run);
    return stream as EtcdStream<typeof Watch.method.watch>;
  }

  async currentRevision(): Promise<number> {
    return this.stamp.revision;
  }

  async authorize(): Promise<void> {}

  async refreshAuth(): Promise<void> {}

  async confirmLeader(): Promise<Stamp> {
    return stampOf((await this.call(KV.method.range, rangeMessage(firstKey), undefined)).header);
  }

  async openSnapshot(): Promise<never> {
    throw new RequestError('unsupported');
  }
}

function callWith(metadata: Readonly<Record<string, string>>): Call {
  return {
    caller: { name: 'anyone', permits: undefined },
    signal: new AbortController().signal,
    metadata: (name) => metadata[name],
  };
}

function messageOf<Method extends DescMethod>(
  method: Method,
  answer: unknown,
): MessageShape<Method['output']> {
  return decoded(method, encodeAnswer(method.output, answer).subarray(prefixBytes));
}

function decoded<Method extends DescMethod>(
  { output }: Method,
  bytes: Uint8Array,
): MessageShape<Method['output']> {
  return fromBinary(output, Uint8Array.from(bytes)) as MessageShape<Method['output']>;
}

function refusalOf(error: unknown): RequestError {
  return tableErrorOf(error instanceof RequestError ? grpcErrorOf(error) : error);
}

/** The client's side of a bidirectional stream. */
class InProcessStream {
  readonly #method: DescMethod;
  readonly #requests;
  readonly #received: unknown[] = [];
  #isOver = false;
  #error: unknown;
  #wake = (): void => {};

  constructor(method: DescMethod, run: Duplex<never, unknown>) {
    this.#method = method;
    const receive = (message: unknown): void => {
      this.#received.push(message);
      this.#wake();
    };
    this.#requests = run(callWith({ hasleader: 'true' }), {
      canSend: () => this.#received.length < 100,
      onWritable: () => {},
      send: (answer) => receive(messageOf(method, answer)),
      sendEncoded: (...parts) => receive(decoded(method, Buffer.concat(parts))),
      end: (error) => this.#end(error),
    });
  }

  send(request: MessageInitShape<DescMethod['input']>): void {
    if (!this.#isOver) void this.#requests.take(create(this.#method.input, request) as never);
  }

  end(): void {
    this.#requests.ended();
  }

  cancel(): void {
    if (!this.#isOver) this.#requests.closed();
    this.#end(new GrpcError(1, 'canceled'));
  }

  #end(error: unknown): void {
    this.#isOver = true;
    this.#error ??= error instanceof RequestError ? grpcErrorOf(error) : error;
    this.#wake();
  }

  async *answers(): AsyncGenerator<unknown, void> {
    for (;;) {
      const next = this.#received.shift();
      if (next !== undefined) yield next;
      else if (!this.#isOver) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      } else if (this.#error === undefined) return;
      else throw this.#error;
    }
  }
}
