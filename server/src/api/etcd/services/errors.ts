import { RequestError } from '@lockstep/client/internal/protocol';
import { GrpcError, grpcCodes, grpcErrorOf } from '../../../etcd/messages/grpc-status.ts';
import type { WatchEnd } from '../../../store.ts';

/** Returns the error status of a call whose watch was ended by the member. */
export function watchEndError({ reason, needsLogin }: WatchEnd): RequestError {
  if (needsLogin === true) return new RequestError('invalid_auth_token');
  return new RequestError(reason === 'slow_consumer' ? 'too_many_requests' : reason);
}

/**
 * Replaces the code of errors with `unknown`, as etcd does in the Lock and Election services.
 * Retryable errors keep their code, so that clients retry.
 */
export async function withoutErrorCodes<Answer>(work: () => Promise<Answer>): Promise<Answer> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof RequestError) || error.kind.retryable) throw error;
    throw new GrpcError(grpcCodes.unknown, grpcErrorOf(error).message);
  }
}
