import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { DecodeError } from '../../core/base/codec.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { membershipOf } from '../../core/raft/membership.ts';
import type { Message } from '../../core/raft/message.ts';
import { checkMessage, checkSnapshotMeta } from './message-check.ts';

const ends = { from: '2', to: '1' };
const link = {
  ...ends,
  clusterVersion: 1,
  highestVersion: 1,
  unknownDialer: false,
  term: 5,
  leads: true,
};
const envelope = { ...ends, term: 5 };
const entry = (index: number, term: number) =>
  ({ index, term, kind: 'command', payload: new Uint8Array(0) }) as const;

function append(prevTerm: number, terms: readonly number[]): Message {
  const entries = terms.map((term, at) => entry(8 + at, term));
  return { type: 'appendRequest', ...envelope, prevIndex: 7, prevTerm, commit: 7, entries };
}

describe('a message that no correct member sends is refused', () => {
  const refused: Record<string, Message> = {
    'a message from another sender': { type: 'timeoutNow', ...envelope, from: '3' },
    'a message to another member': { type: 'timeoutNow', ...envelope, to: '3' },
    'a snapshot without chunks': {
      type: 'installSnapshot',
      ...envelope,
      snapshot: { index: 9, term: 4, membership: membershipOf(['1', '2']) },
    },
    'entries whose terms go down': append(3, [4, 3]),
    'entries older than the one before them': append(4, [3]),
    "entries beyond the sender's own term": append(3, [6]),
    'a proposal that is not a command': {
      type: 'forwardedProposal',
      ...envelope,
      batch: 1,
      payloads: [Uint8Array.of(99)],
    },
    'a proposal that this build cannot decode': {
      type: 'forwardedProposal',
      ...envelope,
      batch: 1,
      payloads: [
        encodeCommand({ incarnation: 1, sequence: 1 }, { type: 'hashCheck' }, undefined, 2),
      ],
    },
  };
  const bad = new TextEncoder().encode('{"changes":[{"action":"addVoter"}],"context":""}');
  refused['a membership entry without a valid change'] = {
    ...append(3, []),
    entries: [{ index: 8, term: 4, kind: 'membership', payload: bad }],
  } as Message;
  refused['a term out of range'] = {
    type: 'timeoutNow',
    ...envelope,
    term: 2 ** 53 - 1,
  };
  test('a cluster version change, or a command of a later version, from an unknown dialer', () => {
    const origin = { incarnation: 1, sequence: 1 };
    const raise = encodeCommand(origin, { type: 'raiseClusterVersion', version: 200 });
    const newer = encodeCommand(origin, { type: 'hashCheck' }, undefined, 2);
    const able = { ...link, highestVersion: 2 };
    for (const payload of [raise, newer]) {
      const message = {
        type: 'forwardedProposal',
        ...envelope,
        batch: 1,
        payloads: [payload],
      } as const;
      checkMessage(message, able);
      assert.throws(() => checkMessage(message, { ...able, unknownDialer: true }), DecodeError);
    }
  });
  for (const [what, message] of Object.entries(refused)) {
    test(what, () => assert.throws(() => checkMessage(message, link), DecodeError));
  }

  test('a second leader in the term of this one, or an invalid entry, from an unknown dialer', () => {
    const unknownDialer = { ...link, unknownDialer: true };
    assert.throws(
      () => checkMessage(append(3, [3]), unknownDialer),
      /another member claims to be the leader for term 5/,
    );
    checkMessage(append(3, [3]), { ...unknownDialer, leads: false });
    const junk = { ...entry(8, 4), payload: Uint8Array.of(99) };
    const message = { ...append(3, []), entries: [junk] } as Message;
    assert.throws(() => checkMessage(message, { ...unknownDialer, leads: false }), DecodeError);
  });

  test('the term limit is higher for members than for unknown dialers', () => {
    const far: Message = { type: 'timeoutNow', ...envelope, term: 2 ** 48 + 1 };
    checkMessage(far, link);
    assert.throws(() => checkMessage(far, { ...link, unknownDialer: true }), /out of range/);
  });

  test('a snapshot with an invalid term, index or membership', () => {
    const meta = { index: 9, term: 4, membership: membershipOf(['1', '2']) };
    checkSnapshotMeta({ term: 5, meta }, true);
    for (const wrong of [
      { term: 3, meta },
      { term: 5, meta: { ...meta, index: 2 ** 52 } },
      { term: 5, meta: { ...meta, membership: membershipOf([]) } },
      { term: 2 ** 50, meta },
    ]) {
      assert.throws(() => checkSnapshotMeta(wrong, true), DecodeError);
    }
  });

  test('messages of correct members are accepted', () => {
    const command = { type: 'deleteRange', key: 'a', rangeEnd: '', prevKv: false };
    const payload = encodeCommand({ incarnation: 1, sequence: 1 }, command as never);
    checkMessage(append(3, [3, 4, 5]), link);
    checkMessage({ type: 'forwardedProposal', ...envelope, batch: 1, payloads: [payload] }, link);
    checkMessage({ type: 'timeoutNow', ...envelope }, link);
  });
});
