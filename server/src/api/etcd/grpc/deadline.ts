import { GrpcError, grpcCodes } from '../../../etcd/messages/grpc-status.ts';

const unitsMs = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 0.001, n: 0.000_001 } as const;
/** Maximum delay of setTimeout. Longer deadlines are ignored. */
const timerMsMax = 2 ** 31 - 1;

/**
 * Converts a `grpc-timeout` header to milliseconds (gRPC over HTTP2, Timeout).
 * @throws GrpcError `internal` if the header is malformed, as in grpc-go.
 */
export function timeoutMsOf(header: string | undefined): number | undefined {
  if (header === undefined) return undefined;
  const match = /^(\d{1,8})([HMSmun])$/.exec(header);
  if (match === null) {
    throw new GrpcError(
      grpcCodes.internal,
      `malformed grpc-timeout ${JSON.stringify(header.slice(0, 20))}: expected up to eight digits followed by a unit (H, M, S, m, u or n)`,
    );
  }
  const unit = match[2] as keyof typeof unitsMs;
  const ms = Number(match[1]) * unitsMs[unit];
  return ms > timerMsMax ? undefined : ms;
}
