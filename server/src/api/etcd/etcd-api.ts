import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { limits, RequestError } from '@lockstep/client/internal/protocol';
import { Auth, Watch } from '../../etcd/gen/rpc_pb.ts';
import type { Http2Stream } from '../../etcd/http2/http2-stream.ts';
import { grpcErrorOf } from '../../etcd/messages/grpc-status.ts';
import { callerAt } from '../../service/caller.ts';
import type { Service } from '../../service/service.ts';
import type { ByteBudget } from '../byte-budget.ts';
import type { LargeResponses } from '../large-responses.ts';
import type { SendBudget } from '../send-budget.ts';
import type { StallLimits } from '../stall-limits.ts';
import type { CallCounts } from './grpc/call-counts.ts';
import { messageBytesFor } from './grpc/codec.ts';
import type { GrpcCallSetup } from './grpc/grpc-call.ts';
import { GrpcServer } from './grpc/grpc-server.ts';
import { HeldConnections } from './grpc/held-connections.ts';
import type { Call, Method } from './grpc/method-handlers.ts';
import { loginStatusOf, requiresLeader, streamStatusOf } from './stream-endings.ts';

export interface EtcdApiOptions {
  readonly service: Service;
  /** Returns the common name of the client's verified certificate, if any. */
  readonly commonNameOf?: ((socket: Duplex) => string | undefined) | undefined;
  readonly methods: readonly Method[];
  readonly counts: CallCounts;
  /** Milliseconds of silence before a client is pinged. It then has as long again to reply. */
  readonly silenceMs: number;
  /** Milliseconds that a new connection has to send its first request or answer a ping. */
  readonly firstRequestMs: number;
  readonly requestMs: number;
  /** Unread response bytes across all connections and APIs. */
  readonly unsent: SendBudget;
  readonly large: LargeResponses;
  readonly unfinished: ByteBudget;
  other(stream: Http2Stream, socket: Socket): void;
}

/** Concurrent calls per connection. The member's other limits are usually reached first. */
const streamsMax = 10_000;

/**
 * Limit on the bytes of incomplete requests per connection; equals the member's default limit on
 * large requests in progress.
 */
const unfinishedBytesMax = 64 * 1024 * 1024;

/** Serves etcd's gRPC API on the client port. */
export class EtcdApi {
  readonly #server: GrpcServer;
  readonly #service: Service;
  /** The timeouts of a held connection restart, since the member caused the delay. */
  readonly #held = new HeldConnections((socket) => this.#server.accept(socket, performance.now()));
  #isTurningAway = false;

  constructor(options: EtcdApiOptions) {
    this.#service = options.service;
    const { service, commonNameOf, methods, counts, unsent, unfinished, other } = options;
    const { silenceMs, firstRequestMs, requestMs } = options;
    const failure: GrpcCallSetup['failure'] = (thrown, call) => {
      const error = service.failure(thrown);
      if (call.method?.kind === 'duplex') return streamStatusOf(error, call, service.status());
      const isLogin = call.method?.name === Auth.method.authenticate.name;
      return isLogin ? loginStatusOf(error, call, service.status()) : grpcErrorOf(error);
    };
    const admit = (call: Call): void => {
      if (!requiresLeader(call)) return;
      const { leaderId, mayMissChanges } = service.status();
      if (leaderId === undefined || mayMissChanges) throw new RequestError('no_leader');
    };
    const callerOf: GrpcCallSetup['callerOf'] = (call, commonName, verification) =>
      callerAt(
        call.address,
        service.authentication.identifyByToken({ token: tokenOf(call), commonName }, verification),
        call.connection,
      );
    this.#server = new GrpcServer({
      methods,
      streamsMax,
      silenceMs,
      firstRequestMs,
      answerBytesMax: limits.unsentBytesMax,
      unsent,
      requestMs,
      requestBytesMax: unfinishedBytesMax,
      unfinished,
      setup: {
        verify: (call) => service.authentication.verifyToken?.(tokenOf(call)),
        callerOf,
        failure,
        admit,
        counts,
        requestBytesMax: messageBytesFor(service.limits.bytesMax),
        limits: service.limits,
        large: options.large,
      },
      commonNameOf,
      connectionOf: (socket, headers) => service.clients.of(socket, 'grpc', headers),
      other,
    });
  }

  accept(socket: Socket, begunAt: number): void {
    if (this.#isTurningAway) this.#held.hold(socket);
    else this.#server.accept(socket, begunAt);
  }

  sweep(allowed: StallLimits): void {
    this.#server.sweep(allowed);
    this.#turnAway(this.#service.status().isRecovering === true);
  }

  /**
   * etcd's clients ignore a member's health: they spread their calls over all open connections, and
   * don't retry a write that has reached a member. Only the lack of a connection keeps them away.
   */
  #turnAway(isRecovering: boolean): void {
    if (isRecovering === this.#isTurningAway) return;
    this.#isTurningAway = isRecovering;
    if (!isRecovering) return this.#held.releaseAll();
    const error = grpcErrorOf(new RequestError('server_stopped'));
    // Lease renewals would never leave otherwise. Watches stay, as in etcd: some clients can't resume
    // one, and none can if its last event was compacted or its token has expired.
    this.#server.drain(
      error,
      ({ kind, service }) => kind === 'duplex' && service !== Watch.typeName,
    );
  }

  /** Ends all calls with `server stopped`. Resolves when the connections are closed. */
  async stop(): Promise<void> {
    this.#held.destroyAll();
    const stopped = this.#server.stop();
    this.#server.endCalls(new RequestError('server_stopped'));
    await stopped;
  }

  terminate(): void {
    this.#held.destroyAll();
    this.#server.terminate();
  }
}

/**
 * Returns the auth token from either metadata field that etcd accepts (rpctypes.TokenFieldNameGRPC
 * and TokenFieldNameSwagger).
 */
function tokenOf(call: Call): string | undefined {
  return call.metadata('token') ?? call.metadata('authorization')?.replace(/^Bearer +/i, '');
}
