/**
 * How watch and keep-alive streams end. etcd keeps them open in situations where a member or gateway
 * would rather send its clients elsewhere, so these rules make sure that the clients come back.
 */
import { RequestError } from '@lockstep/client/protocol';
import { Watch } from '../../etcd/gen/rpc_pb.ts';
import {
  GrpcError,
  grpcCodes,
  grpcErrorOf,
  isUnavailable,
} from '../../etcd/messages/grpc-status.ts';
import type { Service } from '../../service/service.ts';
import type { Call, Method } from './grpc/method-handlers.ts';

/** Clients set `hasleader` to fail fast without a leader (etcd, clientv3.WithRequireLeader). */
export function requiresLeader(call: Pick<Call, 'metadata'>): boolean {
  return call.metadata('hasleader') === 'true';
}

/**
 * Returns the status that ends a stream. etcd's Go client reopens a watch only after `Unavailable`,
 * and treats the message `no leader` as final for watches and for sessions that require a leader.
 */
export function streamStatusOf(failure: RequestError, call: Call, service: Service): GrpcError {
  if (failure.code === 'no_leader') {
    const isFinal = requiresLeader(call) && service.status().leaderId === undefined;
    return grpcErrorOf(isFinal ? failure : new RequestError('server_stopped'));
  }
  const status = grpcErrorOf(failure);
  const shouldReopen = isUnavailable(failure) || failure.code === 'too_many_requests';
  return shouldReopen ? new GrpcError(grpcCodes.unavailable, status.message) : status;
}

/**
 * Returns true if the client would reopen this stream after it has ended. Other streams are better
 * off waiting for their member to catch up, as they do in etcd.
 */
export function wouldReopen(method: Method, call: Call, service: Service): boolean {
  if (method.kind !== 'duplex') return false;
  if (method.service !== Watch.typeName) return true;
  // etcd's Go client and npm's etcd3 resume their watches, but Python's etcd3 doesn't.
  const resumes = /\bgrpc-(go|node)\b/.test(call.metadata('user-agent') ?? '');
  return resumes && hasValidToken(call, service);
}

/** A running watch outlasts its token, but npm's etcd3 would present the same one again. */
function hasValidToken(call: Call, service: Service): boolean {
  try {
    service.longLivedCaller(call.caller);
    return true;
  } catch (error) {
    if (error instanceof RequestError) return false;
    throw error;
  }
}
