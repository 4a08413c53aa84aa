/** How watch and keep-alive streams end, so that etcd's clients come back if they should. */
import { RequestError } from '@lockstep/client/internal/protocol';
import { GrpcError, grpcCodes, grpcErrorOf } from '../../etcd/messages/grpc-status.ts';
import type { StoreStatus } from '../../store.ts';
import type { Call } from './grpc/method-handlers.ts';

/** Clients set `hasleader` to fail fast without a leader (etcd, clientv3.WithRequireLeader). */
export function requiresLeader(call: Call): boolean {
  return call.metadata('hasleader') === 'true';
}

/** Returns true if a watch that failed to start may work on a new stream, which gRPC clients open. */
export function isWorthReopening({ kind }: RequestError, call: Call): boolean {
  const isGrpc = call.metadata('content-type')?.startsWith('application/grpc') === true;
  return isGrpc && kind.grpc === grpcCodes.unavailable;
}

/**
 * Returns the status that ends a stream. etcd's Go client reopens a watch only after `Unavailable`,
 * and treats the message `no leader` as final for watches and for sessions that require a leader.
 */
export function streamStatusOf(failure: RequestError, call: Call, member: StoreStatus): GrpcError {
  if (failure.code === 'too_many_requests')
    return new GrpcError(grpcCodes.unavailable, grpcErrorOf(failure).message);
  const shouldReopen = failure.code === 'no_leader' && toleratesNoLeader(call, member);
  return grpcErrorOf(shouldReopen ? new RequestError('server_stopped') : failure);
}

/**
 * Returns the status of a failed login. Since 3.5, the Go client logs in before it reopens a stream,
 * and gives the stream up unless the login fails with `Unavailable` and a text that isn't etcd's.
 */
export function loginStatusOf(failure: RequestError, call: Call, member: StoreStatus): GrpcError {
  const status = grpcErrorOf(failure);
  const isTemporary =
    failure.code === 'no_leader'
      ? toleratesNoLeader(call, member)
      : failure.code === 'too_many_requests' || status.code === grpcCodes.unavailable;
  if (!isTemporary) return status;
  return new GrpcError(grpcCodes.unavailable, `cannot log in right now: ${failure.message}`);
}

function toleratesNoLeader(call: Call, member: StoreStatus): boolean {
  return !requiresLeader(call) || isCatchingUp(member);
}

function isCatchingUp({ leaderId, unhealthy }: StoreStatus): boolean {
  return leaderId !== undefined && (unhealthy === 'catching_up' || unhealthy === 'no_data');
}
