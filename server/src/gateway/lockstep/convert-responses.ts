/** Converts responses from Lockstep members for the gateway's clients. */
import {
  isErrorCode,
  type MemberHealth,
  type MemberId,
  type MemberInfo,
  RequestError,
  type UnaryMethodName,
} from '@lockstep/client/internal/protocol';
import { withHealth } from '../direct-member-clients.ts';

/** Converts a non-200 response to a RequestError. */
export function errorOf(status: number, text: string): RequestError {
  const { code, message, data } = wireErrorIn(text);
  if (isErrorCode(data.code)) {
    const { compactRevision, revision, missing } = data;
    return new RequestError(data.code, message, { compactRevision, revision, missing });
  }
  // Either a proxy answered instead of the member, or a newer version sent an unknown error.
  const sentence = message ?? `a member responded with HTTP status ${status}`;
  const isTransient = code === undefined ? status >= 500 : data.retryable === true;
  return new RequestError(isTransient ? 'timeout' : 'internal', sentence);
}

interface ReceivedError {
  readonly code?: number;
  readonly message?: string;
  readonly data: {
    readonly code?: unknown;
    readonly retryable?: boolean;
    readonly compactRevision?: number;
    readonly revision?: number;
    readonly missing?: string;
  };
}

function wireErrorIn(text: string): ReceivedError {
  try {
    const { error } = JSON.parse(text);
    return { ...error, data: { ...error?.data } };
  } catch {
    return { data: {} };
  }
}

/**
 * Removes client addresses from member lists, because clients would use them as endpoints instead
 * of the gateway, and adds the health of the members.
 */
export function rewriteMemberList(
  name: UnaryMethodName,
  result: object,
  health: ReadonlyMap<MemberId, MemberHealth>,
): object {
  if (!name.startsWith('cluster.')) return result;
  const { member, members, ...others } = result as {
    readonly member?: MemberInfo;
    readonly members: readonly MemberInfo[];
  };
  const hidden = (one: MemberInfo): MemberInfo => withHealth({ ...one, clientAddress: '' }, health);
  return {
    ...others,
    ...(member === undefined ? {} : { member: hidden(member) }),
    members: members.map(hidden),
  };
}
