import type { Duplex } from 'node:stream';
import { limits, RequestError } from '@lockstep/client/internal/protocol';
import { ByteBudget } from '../../../server/src/api/byte-budget.ts';
import { CallCounts } from '../../../server/src/api/etcd/grpc/call-counts.ts';
import { messageBytesMax } from '../../../server/src/api/etcd/grpc/codec.ts';
import { GrpcServer } from '../../../server/src/api/etcd/grpc/grpc-server.ts';
import type { Method } from '../../../server/src/api/etcd/grpc/method-handlers.ts';
import { etcdMethods } from '../../../server/src/api/etcd/services/all-services.ts';
import { LargeResponses } from '../../../server/src/api/large-responses.ts';
import { SendBudget } from '../../../server/src/api/send-budget.ts';
import { KV, Maintenance, type StatusResponse } from '../../../server/src/etcd/gen/rpc_pb.ts';
import {
  GrpcError,
  grpcCodes,
  grpcErrorOf,
} from '../../../server/src/etcd/messages/grpc-status.ts';
import { MemberStore } from '../../../server/src/member/store.ts';
import { MemberService } from '../../../server/src/service/member-service.ts';
import { defaultLimits } from '../../../server/src/service/request-validation.ts';
import { version } from '../../../server/src/version.ts';
import type { SimDisk } from '../../../server/testing/sim-disk.ts';
import type { SimMember } from '../../../server/testing/sim-member.ts';
import type { SimClock, SimTime } from '../../../server/testing/sim-time.ts';
import type { EtcdTokens } from './etcd-tokens.ts';
import { SimSocket } from './sim-socket.ts';

export interface EtcdMemberOptions {
  readonly time: SimTime;
  readonly delayMs: number;
  readonly tokens: EtcdTokens;
  readonly onInternalError: (thrown: unknown) => void;
}

/** The status with which a learner refuses requests, by the version of etcd. */
export const learnerCodes = {
  'etcd 3.5': grpcCodes.unavailable,
  'etcd 3.6': grpcCodes.failedPrecondition,
} as const;

export type EtcdVersion = keyof typeof learnerCodes;

interface Process {
  readonly clock: SimClock;
  readonly service: MemberService;
  readonly server: GrpcServer;
}

interface Connection {
  readonly client: SimSocket;
  readonly server: SimSocket;
}

const longMs = 24 * 3_600_000;

/** A simulated member that answers as an etcd does, over HTTP/2. */
export class EtcdMember {
  readonly host: SimMember;
  readonly emptyDisk: SimDisk;
  /** Set while the member refuses the requests that a learner refuses. */
  learner: EtcdVersion | undefined;
  /** The concurrent calls that the process allows on a connection, from its next start on. */
  streamsMax = 10_000;
  /** Added to the indexes of the log in the status. A cluster that is restored begins a new log. */
  logOffset = 0;
  /** True while no packet passes between the member and its clients. */
  isCutOff = false;
  readonly #options: EtcdMemberOptions;
  readonly #connections = new Set<Connection>();
  #process: Process | undefined;
  #clock: SimClock | undefined;

  constructor(host: SimMember, options: EtcdMemberOptions) {
    this.host = host;
    this.emptyDisk = host.disk.copy();
    this.#options = options;
  }

  get name(): string {
    return this.host.name;
  }

  /** Undefined while the process is down. */
  get service(): MemberService | undefined {
    return this.#running()?.service;
  }

  /** Undefined while the process is down. */
  get store(): MemberStore | undefined {
    const { member } = this.host;
    return member === undefined ? undefined : new MemberStore(member);
  }

  /** Must be called when the process starts. */
  started(clock: SimClock): void {
    this.#clock = clock;
    this.#process = undefined;
  }

  /** Returns the client's end of a new connection. */
  connect(): Duplex {
    const { time, delayMs } = this.#options;
    const isBlocked = (): boolean => this.isCutOff || this.host.isPaused;
    const [client, server] = SimSocket.pair(time, { delayMs, isBlocked });
    const connection = { client, server };
    this.#connections.add(connection);
    client.once('close', () => this.#connections.delete(connection));
    time.after(delayMs, () => {
      // As with a real process, the system accepts connections while the process is frozen.
      const running = this.#running();
      if (running === undefined) client.reset('ECONNREFUSED');
      else running.clock.run(() => running.server.accept(server as never, performance.now()));
    });
    return client;
  }

  /** Breaks all connections. */
  disconnect(): number {
    const { size } = this.#connections;
    for (const { client, server } of [...this.#connections]) {
      server.reset('ECONNRESET');
      client.reset('ECONNRESET');
    }
    return size;
  }

  /** Delivers the data that waited while the member was frozen or cut off. */
  flush(): void {
    for (const { client, server } of [...this.#connections]) {
      client.flush();
      server.flush();
    }
  }

  #running(): Process | undefined {
    const { member } = this.host;
    if (member === undefined || this.#clock === undefined) return undefined;
    this.#process ??= this.#serve(new MemberStore(member), this.#clock);
    return this.#process;
  }

  #serve(store: MemberStore, clock: SimClock): Process {
    const { tokens, onInternalError } = this.#options;
    const service = new MemberService({
      store,
      version,
      onInternalError,
      credentials: tokens.ofNewProcess(),
      monotonicMs: () => clock.monotonicMs(),
      wallMs: () => clock.wallMs(),
    });
    const all = etcdMethods(service, { clientScheme: 'http', peerScheme: 'http' });
    const methods = all.map((method) => this.#asLearner(method));
    const server = new GrpcServer({
      methods,
      streamsMax: this.streamsMax,
      // The simulation calls no sweeps, so that these limits have no effect.
      silenceMs: longMs,
      firstRequestMs: longMs,
      requestMs: longMs,
      answerBytesMax: limits.unsentBytesMax,
      unsent: new SendBudget(Number.POSITIVE_INFINITY),
      requestBytesMax: Number.POSITIVE_INFINITY,
      unfinished: new ByteBudget(Number.POSITIVE_INFINITY),
      setup: {
        requestBytesMax: messageBytesMax,
        limits: defaultLimits,
        counts: new CallCounts(methods),
        large: new LargeResponses(Number.POSITIVE_INFINITY, service),
        failure: (thrown) =>
          thrown instanceof GrpcError ? thrown : grpcErrorOf(service.failure(thrown)),
        callerOf: (call) =>
          service.authentication.identifyByToken({
            token: call.metadata('token'),
            commonName: undefined,
          }),
        admit: (call) => {
          const needsLeader = call.metadata('hasleader') === 'true';
          if (needsLeader && service.status().leaderId === undefined) {
            throw new RequestError('no_leader');
          }
        },
      },
      other: (stream) => stream.close(),
    });
    return { clock, service, server };
  }

  /**
   * Returns the method as a learner runs it: only the status and serializable reads (etcd,
   * isRPCSupportedForLearner).
   */
  #asLearner(method: Method): Method {
    const refuse = (): void => {
      if (this.learner === undefined) return;
      const text = 'etcdserver: rpc not supported for learner';
      throw new GrpcError(learnerCodes[this.learner], text);
    };
    if (method.service === Maintenance.typeName && method.name === 'Status') {
      const run = method.run as () => Pick<StatusResponse, 'raftIndex' | 'raftAppliedIndex'>;
      const shifted = (index: bigint): bigint =>
        BigInt(Math.max(1, Number(index) + this.logOffset));
      const status = (): object => {
        const answer = run();
        return {
          ...answer,
          raftIndex: shifted(answer.raftIndex),
          raftAppliedIndex: shifted(answer.raftAppliedIndex),
          isLearner: this.learner !== undefined,
        };
      };
      return { ...method, run: status } as unknown as Method;
    }
    const isRange = method.service === KV.typeName && method.name === 'Range';
    const run = method.run as (first: { serializable?: boolean }, second: unknown) => unknown;
    return {
      ...method,
      run: (first: { serializable?: boolean }, second: unknown) => {
        if (!isRange || first.serializable !== true) refuse();
        return run(first, second);
      },
    } as unknown as Method;
  }
}
