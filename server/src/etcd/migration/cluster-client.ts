import type { DescMethod, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import { pause, systemClock } from '@lockstep/client/internal/base';
import { prefixEnd } from '@lockstep/client/internal/protocol';
import type { ByteString } from '@lockstep/client/protocol';
import pRetry from 'p-retry';
import type { KeyRange } from '../../core/model.ts';
import { isTransient } from '../client/endpoint-faults.ts';
import type { EtcdClient } from '../client/etcd-client.ts';
import { KV } from '../gen/rpc_pb.ts';
import { GrpcError } from '../messages/grpc-status.ts';
import { arrayOf } from '../messages/scalars.ts';
import type { MigrationEvent, SideName } from './progress-events.ts';

const waitMsMin = 50;
const waitMsMax = 2_000;

/**
 * Returns the range of a prefix. etcd refuses an empty key, so the range of all keys starts at a
 * zero byte.
 */
export function rangeOfPrefix(prefix: ByteString): KeyRange {
  return { key: prefix === '' ? ('\0' as ByteString) : prefix, rangeEnd: prefixEnd(prefix) };
}

/** An error response of the source or target. */
export class SideError extends GrpcError {
  readonly side: SideName;

  constructor(side: SideName, { code, message }: GrpcError) {
    super(code, message);
    this.side = side;
  }
}

/** No endpoint of the source or target has ever responded. */
export class SilentError extends Error {
  override readonly name = 'SilentError';

  constructor(side: SideName, endpoints: readonly string[], why: string) {
    super(`cannot reach the ${side} at ${endpoints.join(', ')} (${why})`);
  }
}

/** The source or target cluster. Requests are retried until the cluster responds. */
export class ClusterClient {
  readonly name: SideName;
  readonly client: EtcdClient;
  readonly signal: AbortSignal;
  readonly #report: (event: MigrationEvent) => void;
  /**
   * Whether the cluster has ever responded. Until then we give up after a timeout, since the
   * address may be wrong. Afterward, we wait out any outage.
   */
  #hasAnswered = false;
  #isSilent = false;

  constructor(
    name: SideName,
    client: EtcdClient,
    options: { readonly signal: AbortSignal; readonly tell: (event: MigrationEvent) => void },
  ) {
    this.name = name;
    this.client = client;
    this.signal = options.signal;
    this.#report = options.tell;
  }

  /**
   * Runs an idempotent request, and retries until there is a response.
   * @throws SideError for an error response; SilentError if the cluster has never responded.
   */
  async call<Method extends DescMethod>(
    method: Method,
    request: MessageInitShape<Method['input']>,
  ): Promise<MessageShape<Method['output']>> {
    return this.untilAnswered(() => this.client.call(method, request));
  }

  async untilAnswered<Answer>(call: () => Promise<Answer>): Promise<Answer> {
    const begunAt = performance.now();
    const { endpoints, callTimeoutMs } = this.client;
    const answer = await pRetry(call, {
      retries: Infinity,
      minTimeout: waitMsMin,
      maxTimeout: waitMsMax,
      signal: this.signal,
      onFailedAttempt: ({ error, attemptNumber }) => {
        // Stop retrying after a permanent error.
        if (!isTransient(error)) throw this.refusal(error);
        // Try every endpoint before giving up, since one hung member can use up the whole timeout.
        const hasTriedAll = attemptNumber >= endpoints.length;
        if (!this.#hasAnswered && hasTriedAll && performance.now() - begunAt > callTimeoutMs) {
          throw new SilentError(this.name, endpoints, error.message);
        }
        this.#reportSilence(error.message);
      },
    });
    this.answered();
    return answer;
  }

  /** Tags a gRPC error with the side it came from: source or target. */
  refusal(error: unknown): unknown {
    if (!(error instanceof GrpcError) || error instanceof SideError) return error;
    return new SideError(this.name, error);
  }

  answered(): void {
    this.#hasAnswered = true;
    if (this.#isSilent) this.#report({ type: 'answers', side: this.name });
    this.#isSilent = false;
  }

  /** Reports an outage once, and waits. */
  async silent(why: string, waitMs: number): Promise<void> {
    this.#reportSilence(why);
    await pauseOrThrow(waitMs, this.signal);
  }

  #reportSilence(why: string): void {
    // Don't report an outage if the call failed only because the migration was interrupted.
    this.signal.throwIfAborted();
    if (this.#hasAnswered && !this.#isSilent) {
      this.#isSilent = true;
      this.#report({ type: 'waiting', side: this.name, why });
    }
  }

  /** Returns the newest revision, read with linearizability. */
  async revision({ key }: KeyRange): Promise<number> {
    return (await this.look(key)).revision;
  }

  async look(key: ByteString): Promise<{ revision: number; clusterId: string }> {
    const request = { key: arrayOf(key), countOnly: true };
    const { header } = await this.call(KV.method.range, request);
    return { revision: Number(header?.revision ?? 0n), clusterId: String(header?.clusterId) };
  }
}

/** @throws the reason of the signal if it is aborted. */
export async function pauseOrThrow(waitMs: number, signal: AbortSignal): Promise<void> {
  await pause(systemClock, waitMs, signal);
  signal.throwIfAborted();
}
