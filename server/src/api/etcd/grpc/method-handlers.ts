import type {
  DescMessage,
  DescMethod,
  DescService,
  MessageInitShape,
  MessageShape,
} from '@bufbuild/protobuf';
import type { DerivedEtcdName } from '../../../passthrough-methods.ts';
import type { Caller } from '../../../service/caller.ts';
import type { EncodedResponse } from './encoded-response.ts';

export interface Call {
  /** The caller, identified on first access. @throws RequestError `invalid_auth_token`. */
  readonly caller: Caller;
  /** The client's IP address. */
  readonly address: string | undefined;
  /** Aborts when the client cancels or disconnects, or at the deadline. */
  readonly signal: AbortSignal;
  /** Returns the value of a gRPC metadata field, if present. `name` must be lowercase. */
  metadata(name: string): string | undefined;
}

/** Sends the responses of a streaming call. */
export interface ResponseSink<Output> {
  /** False if the client reads too slowly and further responses would be buffered. */
  canSend(): boolean;
  onWritable: () => void;
  send(answer: Output | EncodedResponse): void;
  /** Sends an encoded message, given in parts. */
  sendEncoded(...parts: readonly Buffer[]): void;
  end(error?: unknown): void;
}

/** Receives the requests of a bidirectional stream. No method is called after {@link closed}. */
export interface RequestHandler<Input> {
  /** Handles a request. The next request is read when the promise resolves. */
  take(request: Input): Promise<void> | void;
  /** Called when the client has half-closed the stream. More responses may be sent. */
  ended(): void;
  closed(): void;
}

export type Unary<Input, Output> = (
  request: Input,
  call: Call,
) => Promise<Output | EncodedResponse> | Output | EncodedResponse;
export type Streaming<Input, Output> = (
  request: Input,
  call: Call,
) => AsyncIterable<Output | EncodedResponse>;
export type Duplex<Input, Output> = (
  call: Call,
  answers: ResponseSink<Output>,
) => RequestHandler<Input>;

interface MethodInfo {
  readonly service: string;
  readonly name: string;
  readonly input: DescMessage;
  readonly output: DescMessage;
}

/**
 * A gRPC method and its handler. The message types are erased, since {@link methodsOf} has checked
 * them.
 */
export type Method = MethodInfo &
  (
    | { readonly kind: 'unary'; readonly run: Unary<never, unknown> }
    | { readonly kind: 'streaming'; readonly run: Streaming<never, unknown> }
    | { readonly kind: 'duplex'; readonly run: Duplex<never, unknown> }
  );

type Handler<M extends DescMethod> = M['methodKind'] extends 'unary'
  ? Unary<MessageShape<M['input']>, MessageInitShape<M['output']>>
  : M['methodKind'] extends 'server_streaming'
    ? Streaming<MessageShape<M['input']>, MessageInitShape<M['output']>>
    : Duplex<MessageShape<M['input']>, MessageInitShape<M['output']>>;

export type Handlers<Service extends DescService> = {
  readonly [Name in keyof Service['method']]: Handler<Service['method'][Name]>;
};

/** The handlers that are not derived from the table in `passthrough-methods.ts`. */
export type CustomHandlers<Service extends DescService> = Omit<Handlers<Service>, DerivedEtcdName>;

const kinds = {
  unary: 'unary',
  server_streaming: 'streaming',
  bidi_streaming: 'duplex',
  // etcd has no client-streaming methods.
  client_streaming: undefined,
} as const;

export function methodsOf<Service extends DescService>(
  service: Service,
  handlers: Handlers<Service>,
): Method[] {
  return service.methods.map((method) => {
    const kind = kinds[method.methodKind];
    const run = (handlers as Record<string, unknown>)[method.localName];
    if (kind === undefined || run === undefined) throw new Error(`${method.name} has no handler`);
    const { name, input, output } = method;
    // The cast is safe: `Handlers` matched this handler's type to the method's descriptor.
    return { kind, run, service: service.typeName, name, input, output } as Method;
  });
}
