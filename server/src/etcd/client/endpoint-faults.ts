/** What the error of a call says about the endpoint that was called. */
import { GrpcError, grpcCodes } from '../messages/status.ts';
import { NotSentError } from './call-status.ts';

/**
 * - `refused`: the member has not run the call, and others may. Even a write can be sent to the next endpoint.
 * - `silent`: there is no response, so that the other calls on the connection are lost too.
 * - `failing`: the member stops, or has lost its leader. It may have run the call, and can complete the others.
 */
export type EndpointFault = 'refused' | 'silent' | 'failing';

/** Returns undefined for an answer that the other members would give too. */
export function endpointFaultOf(error: unknown): EndpointFault | undefined {
  if (!(error instanceof GrpcError)) return undefined;
  if (error instanceof NotSentError || isLearnersRefusal(error)) return 'refused';
  // A leader that cannot write to its disk refuses to renew leases.
  if (/not a primary lessor/.test(error.message)) return 'refused';
  if (error.code === grpcCodes.deadlineExceeded) return 'silent';
  return error.code === grpcCodes.unavailable ? 'failing' : undefined;
}

/** Learners refuse watches and most requests: as unavailable, and since etcd 3.6 as a failed precondition. */
export function isLearnersRefusal(error: unknown): boolean {
  return error instanceof GrpcError && /rpc not supported for learner/.test(error.message);
}

/** Returns true if the call may succeed later or with another member. */
export function isTransient(error: unknown): error is GrpcError {
  if (!(error instanceof GrpcError)) return false;
  // etcd's errors without a leader and under load.
  const isBusy = /request timed out|leader changed|no leader|too many requests/.test(error.message);
  return isBusy || endpointFaultOf(error) !== undefined;
}
