import {
  type ErrorCode,
  isErrorCode,
  type MemberId,
  type MemberInfo,
} from '@lockstep/client/internal/protocol';
import { DecodeError } from '../../core/base/codec.ts';
import { fieldsOf } from '../../core/base/fields-of.ts';

export type ChangeRequest =
  /** A member added with `learner` remains a learner until an operator promotes it. */
  | { readonly action: 'add'; readonly peerAddress: string; readonly learner: boolean }
  | { readonly action: 'remove'; readonly memberId: MemberId }
  | { readonly action: 'update'; readonly memberId: MemberId; readonly peerAddress: string }
  | { readonly action: 'promote'; readonly memberId: MemberId }
  /** Adds a learner that takes the place of the old member once the learner has caught up. */
  | { readonly action: 'replace'; readonly memberId: MemberId; readonly peerAddress: string };

export type ChangeOutcome =
  | {
      readonly ok: true;
      /** The changed member; for `add` and `replace` the new member. */
      readonly memberId: MemberId;
      readonly members: readonly MemberInfo[];
    }
  | { readonly ok: false; readonly code: ErrorCode };

export function encodeRequest(request: ChangeRequest): string {
  return JSON.stringify(request);
}

/** @throws DecodeError if the request has no valid format. */
export function decodeRequest(text: string): ChangeRequest {
  const { action, peerAddress = '', memberId = '', learner = false } = parseFields(text);
  if (typeof peerAddress !== 'string' || typeof memberId !== 'string') throw unknownChangeError();
  switch (action) {
    case 'add':
      if (typeof learner !== 'boolean') throw unknownChangeError();
      return { action, peerAddress, learner };
    case 'remove':
    case 'promote':
      return { action, memberId };
    case 'update':
    case 'replace':
      return { action, memberId, peerAddress };
    default:
      throw unknownChangeError();
  }
}

export function encodeOutcome(outcome: ChangeOutcome): string {
  return JSON.stringify(outcome);
}

/** @throws DecodeError if the outcome has no valid format. */
export function decodeOutcome(text: string): ChangeOutcome {
  const { ok, code, memberId, members } = parseFields(text);
  if (ok !== true) return { ok: false, code: isErrorCode(code) ? code : 'internal' };
  if (typeof memberId !== 'string' || !Array.isArray(members)) throw unknownChangeError();
  return { ok, memberId, members: members.map(infoFrom) };
}

function infoFrom(value: unknown): MemberInfo {
  const { memberId, name, clientAddress, peerAddress, isLearner, promotes, replaces } =
    fieldsOf(value);
  return {
    memberId: String(memberId),
    name: String(name),
    clientAddress: String(clientAddress),
    peerAddress: String(peerAddress),
    isLearner: isLearner === true,
    promotes: promotes === true || undefined,
    replaces: typeof replaces === 'string' ? replaces : undefined,
  };
}

function parseFields(text: string): Record<string, unknown> {
  try {
    return fieldsOf(JSON.parse(text));
  } catch {
    throw unknownChangeError();
  }
}

function unknownChangeError(): DecodeError {
  return new DecodeError(
    'unknown membership request or outcome, sent by a different version of Lockstep',
  );
}
