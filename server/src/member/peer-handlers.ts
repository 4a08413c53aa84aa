import { isMember } from '../core/raft/membership.ts';
import type { Raft } from '../core/raft/raft.ts';
import type { Machine } from '../core/state-machine.ts';
import { ReplaceMemberError } from '../storage/errors.ts';
import type { EventLogger } from './event-logger.ts';
import type { LinearizableReads } from './linearizable-reads.ts';
import type { LockHandoffs } from './lock-handoffs.ts';
import {
  type EmptyDiskVoteGuard,
  refusedError,
  unknownIdError,
} from './membership/empty-disk-vote-guard.ts';
import type { MembershipKeeper } from './membership/membership-keeper.ts';
import type { MemberOptions } from './options.ts';
import type { HandshakeInfo, PeerFrame, PeerInfo } from './peers/frame.ts';
import type { IncomingLink, Refusal } from './peers/incoming-link.ts';
import { wipedDiskMessage } from './peers/links.ts';
import type { Peer } from './peers/outgoing-link.ts';
import type { Questions } from './peers/peer-questions.ts';
import type { Snapshots } from './snapshots/snapshots.ts';

interface PeerHandlersContext {
  readonly options: MemberOptions;
  readonly raft: Raft;
  readonly machine: Machine;
  readonly membership: MembershipKeeper;
  readonly snapshots: Snapshots;
  readonly handoffs: LockHandoffs;
  readonly questions: Questions;
  readonly appliedIndex: number;
  readonly joined: boolean;
  readIndex(done: Parameters<LinearizableReads['add']>[1]): void;
  introduce(): HandshakeInfo;
  presence(): PeerInfo;
  fail(error: Error): void;
}

/** Handles the requests, replies and refusals of peers. Raft's messages go to the loop instead. */
export class PeerHandlers {
  readonly #member: PeerHandlersContext;
  readonly #voteGuard: EmptyDiskVoteGuard;
  readonly #eventLogger: EventLogger;

  constructor(
    member: PeerHandlersContext,
    voteGuard: EmptyDiskVoteGuard,
    eventLogger: EventLogger,
  ) {
    this.#member = member;
    this.#voteGuard = voteGuard;
    this.#eventLogger = eventLogger;
  }

  request(link: IncomingLink, frame: PeerFrame): void {
    const member = this.#member;
    if (frame.type === 'handoff') return member.handoffs.received(frame.key, frame.revision);
    if (frame.type === 'question') return member.questions.asked(link, frame);
    if (!member.joined && frame.type === 'inquiry') return;
    if (!member.joined) return link.answer({ type: 'snapshotReply', ok: false });
    if (frame.type === 'changeRequest') return member.membership.requested(link, frame);
    if (frame.type !== 'inquiry') return member.snapshots.receiver.receive(link, frame);
    this.#answerInquiry(link);
  }

  #answerInquiry(link: IncomingLink): void {
    const member = this.#member;
    member.readIndex((error) => {
      if (error !== undefined) return;
      const { memberId } = link;
      const record = member.machine.members.get(memberId);
      const registeredDirectory = record?.directoryId ?? '';
      const isInRaftConfiguration =
        record !== undefined || isMember(member.raft.membership, memberId);
      const asOf = member.appliedIndex;
      link.answer({
        type: 'inquiryReply',
        registeredDirectory,
        isMember: isInRaftConfiguration,
        asOf,
      });
    });
  }

  lookup(link: IncomingLink): void {
    const member = this.#member;
    // A member that hasn't joined yet can't tell a new member about the cluster.
    if (!member.joined) return link.close();
    member.readIndex((error) => {
      if (error !== undefined) return link.close();
      const { clusterId } = member.options;
      const members = member.machine.members
        .list()
        .map(({ directoryId, promotion, ...record }) => ({
          ...record,
          isBound: directoryId !== '',
          replaces: promotion?.replaces ?? '',
        }));
      link.answer({ type: 'lookupReply', clusterId, members });
    });
  }

  reply(peer: Peer, frame: PeerFrame): void {
    const member = this.#member;
    if (frame.type === 'snapshotReply') member.snapshots.replied(peer, frame.ok);
    else if (frame.type === 'answer') member.questions.answered(peer.id, frame);
    else if (frame.type === 'inquiryReply') {
      const guard = this.#voteGuard;
      const { name } = member.options;
      // Ignore a removal that is reported by a process outside the member table.
      if (!frame.isMember && member.machine.members.get(peer.id) === undefined) return;
      guard.replied(frame.registeredDirectory, frame.isMember);
      if (guard.refused) member.fail(new ReplaceMemberError(wipedDiskMessage(name)));
      else if (guard.removed) member.fail(unknownIdError(member.presence()));
      else if (guard.joined) member.membership.membershipReported(frame);
    } else if (frame.type === 'changeReply') member.membership.replied(peer, frame);
  }

  refusal(peer: Peer, refusal: Refusal & { readonly fresh: boolean }): void {
    const member = this.#member;
    this.#eventLogger.refused(peer.address, refusal.sentence);
    // A process outside the member table must not stop this member: any process can dial.
    const name = member.machine.members.get(peer.id)?.name;
    if (name === undefined) return;
    // A cluster ID mismatch is fatal only if this member is new and the peer has data. If both are
    // new, either configuration may be wrong, so both report the problem and wait.
    const isMismatch = refusal.kind === 'cluster' && member.introduce().fresh && !refusal.fresh;
    if (refusal.kind !== 'wiped' && !isMismatch) return;
    member.fail(refusedError(member.presence(), { name, address: peer.address }, refusal));
  }
}
