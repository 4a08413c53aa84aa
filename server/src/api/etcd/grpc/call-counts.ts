import { codeNames } from '../../../etcd/messages/grpc-status.ts';
import { Histogram } from '../../../metrics/histogram.ts';
import type { GrpcReadings } from '../../../metrics/metric-types.ts';
import type { Method } from './method-handlers.ts';

/** Bucket bounds in seconds: the Prometheus defaults, which gRPC dashboards expect. */
const seconds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

const grpcTypeLabels = {
  unary: 'unary',
  streaming: 'server_stream',
  duplex: 'bidi_stream',
} as const;

class MethodCounts {
  readonly type: string;
  readonly service: string;
  readonly method: string;
  started = 0;
  readonly handled = new Map([['OK', 0]]);
  readonly seconds = new Histogram(seconds);

  constructor({ kind, service, name }: Method) {
    this.type = grpcTypeLabels[kind];
    this.service = service;
    this.method = name;
  }
}

export interface CallRecorder {
  /** Records the call's gRPC status code and duration. Must be called exactly once. */
  ended(code: number): void;
}

/**
 * Counts gRPC calls and message bytes for the metrics. Every method is reported from the start,
 * with a count of 0, so that dashboards can subtract completed calls from started ones. Unknown
 * methods aren't counted, which limits the number of time series.
 */
export class CallCounts {
  receivedBytes = 0;
  sentBytes = 0;
  readonly #methods: ReadonlyMap<Method, MethodCounts>;

  constructor(methods: readonly Method[]) {
    this.#methods = new Map(methods.map((method) => [method, new MethodCounts(method)]));
  }

  start(method: Method): CallRecorder {
    const counts = this.#methods.get(method) as MethodCounts;
    counts.started++;
    return new MethodCallRecorder(counts);
  }

  readings(): GrpcReadings {
    return {
      calls: [...this.#methods.values()],
      receivedBytes: this.receivedBytes,
      sentBytes: this.sentBytes,
    };
  }
}

class MethodCallRecorder implements CallRecorder {
  readonly #counts: MethodCounts;
  readonly #since = performance.now();

  constructor(counts: MethodCounts) {
    this.#counts = counts;
  }

  ended(code: number): void {
    const { handled, seconds } = this.#counts;
    const name = codeNames[code] ?? 'Unknown';
    handled.set(name, (handled.get(name) ?? 0) + 1);
    seconds.observe((performance.now() - this.#since) / 1000);
  }
}
