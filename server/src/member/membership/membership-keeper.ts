import { decodeChange, isJoint, isMember } from '../../core/raft/membership.ts';
import { RemovedMemberError, ReplaceMemberError } from '../../storage/errors.ts';
import { blocksReplication } from '../../unhealthy-reasons.ts';
import type { EventLogger } from '../event-logger.ts';
import type { PeerFrame } from '../peers/frame.ts';
import type { IncomingLink } from '../peers/incoming-link.ts';
import { removedMessage } from '../peers/links.ts';
import type { Peer } from '../peers/outgoing-link.ts';
import { MembershipChanges, transferLeadership } from './change-queue.ts';
import {
  type ChangeOutcome,
  type ChangeRequest,
  decodeOutcome,
  decodeRequest,
  encodeOutcome,
} from './change-request.ts';
import { type ClusterView, decidePromotion, quorumOf } from './change-rules.ts';
import type { MembershipContext } from './context.ts';

export class MembershipKeeper {
  readonly #member: MembershipContext;
  readonly #reports: EventLogger;
  readonly #changes: MembershipChanges;
  readonly #promotion: LearnerPromotion;
  readonly #removal: RemovalDetector;

  constructor(host: MembershipContext, reports: EventLogger) {
    this.#member = host;
    this.#reports = reports;
    const view = (): ClusterView => viewOf(host);
    this.#changes = new MembershipChanges(host, view);
    this.#promotion = new LearnerPromotion(host, view);
    this.#removal = new RemovalDetector(host);
  }

  /** Forwards the change to the leader if necessary. The outcome arrives within `callTicks`. */
  request(request: ChangeRequest, done: (outcome: ChangeOutcome) => void): void {
    if (!this.#member.running) return done({ ok: false, code: 'server_stopped' });
    this.#changes.request(request, done);
  }

  tick(): void {
    this.#changes.tick();
    if (!this.#changes.isBusy) this.#promotion.tick();
    this.#removal.tick();
  }

  /**
   * Updates the member table and the links for a `membership` entry. Raft already uses the new
   * configuration.
   */
  apply(payload: Uint8Array): void {
    const { machine, links, raft } = this.#member;
    machine.applyMembership(decodeChange(payload));
    links.sync();
    // Report only the final configuration of a joint change.
    if (!isJoint(raft.membership)) this.#reports.membersChanged(raft.membership);
  }

  step(): void {
    this.#changes.step();
  }

  /**
   * Handles a membership change forwarded by another member. @throws DecodeError if it is invalid.
   */
  requested(link: IncomingLink, { number, text }: PeerFrame & { type: 'changeRequest' }): void {
    if (this.#member.machine.members.get(link.memberId) === undefined) return link.close();
    const done = (outcome: ChangeOutcome): void =>
      link.answer({ type: 'changeReply', number, text: encodeOutcome(outcome) });
    this.#changes.request(decodeRequest(text), done, true);
  }

  /** Handles the leader's reply to a forwarded change. @throws DecodeError if it is invalid. */
  replied(peer: Peer, { number, text }: PeerFrame & { type: 'changeReply' }): void {
    this.#changes.replied(peer.id, number, decodeOutcome(text));
  }

  linkLost(peerId: string): void {
    this.#changes.linkLost(peerId);
  }

  /** Called when another member reports whether this member is in the cluster as of a log index. */
  membershipReported(report: { readonly isMember: boolean; readonly asOf: number }): void {
    this.#removal.membershipReported(report);
  }

  close(): void {
    this.#changes.close();
  }
}

function viewOf({
  raft,
  machine,
  links,
  quota,
  disk,
  health,
  options,
}: MembershipContext): ClusterView {
  const { memberId: self } = options;
  const isUp = (id: string): boolean => id === self || links.isUp(id);
  return {
    self,
    membership: raft.membership,
    members: machine.members.list(),
    clusterVersion: machine.clusterVersion,
    lastIndex: raft.lastIndex,
    isUp,
    countsForQuorum: (id) =>
      isUp(id) && !blocksReplication(id === self ? health.reason : links.peer(id)?.unhealthy),
    match: (id) => raft.progress?.get(id)?.match ?? 0,
    isTooSmall: (id) => quota.isTooSmall(id, machine.stateBytes) || disk.isTooSmall(id),
  };
}

const inquiryPauseTicks = 5;
/** After a member detects its removal, it runs for this time to send its last replies. */
const lingerTicks = 2;

/**
 * Stops this member after its removal from the cluster. The member detects the removal in its own
 * log, by a message from the members that removed it, or by an inquiry that it sends after some
 * time without a leader.
 */
class RemovalDetector {
  readonly #member: MembershipContext;
  #isReportedRemoved = false;
  /** The highest log index at which another member still listed this member. */
  #knownAsOf = 0;
  #ticksSinceRemoval = 0;

  constructor(host: MembershipContext) {
    this.#member = host;
  }

  /**
   * Called when another member reports whether this member is in the cluster as of a log index. A
   * report from before the addition of this member may arrive last and is ignored.
   */
  membershipReported({
    isMember: isKnown,
    asOf,
  }: {
    readonly isMember: boolean;
    readonly asOf: number;
  }): void {
    if (isKnown) this.#knownAsOf = Math.max(this.#knownAsOf, asOf);
    else if (
      asOf > Math.max(this.#knownAsOf, this.#isListedLocally ? this.#member.appliedIndex : 0)
    ) {
      this.#isReportedRemoved = true;
    }
  }

  tick(): void {
    const { options, leaderTracker, links, joined } = this.#member;
    if (!joined) return;
    const { electionTicks } = options.raft;
    if (this.#isRemoved) {
      if (++this.#ticksSinceRemoval < lingerTicks) return;
      return this.#member.fail(new RemovedMemberError(removedMessage(options.name)));
    }
    this.#ticksSinceRemoval = 0;
    if (this.#isReplacedInPlace) {
      const sentence = `the cluster is waiting for a replacement for ${options.name} at this address`;
      return this.#member.fail(new ReplaceMemberError(`${sentence}; restart this member to join`));
    }
    const { leaderlessTicks } = leaderTracker;
    if (leaderlessTicks < 3 * electionTicks || leaderlessTicks % inquiryPauseTicks !== 0) return;
    for (const { peer } of links.up()) peer.send({ type: 'inquiry' });
  }

  get #isRemoved(): boolean {
    // At index 0, this member has not applied its own addition yet.
    return this.#isReportedRemoved || (this.#member.appliedIndex > 0 && !this.#isListedLocally);
  }

  /**
   * True if a replacement for this member was added at its own address, so it must restart to
   * become that member. False while it may be behind, or the cluster needs its vote.
   */
  get #isReplacedInPlace(): boolean {
    const { machine, raft, options, leaderTracker, links, appliedIndex } = this.#member;
    if (leaderTracker.leaderlessTicks > 0 || appliedIndex < raft.lastIndex) return false;
    const { voters } = raft.membership;
    if (voters.filter((id) => links.isUp(id)).length < quorumOf(voters.length)) return false;
    const own = machine.members.get(options.memberId);
    return machine.members
      .list()
      .some(
        ({ promotion, peerAddress }) =>
          promotion?.replaces === options.memberId && peerAddress === own?.peerAddress,
      );
  }

  get #isListedLocally(): boolean {
    const { machine, raft, options } = this.#member;
    const { memberId } = options;
    return machine.members.get(memberId) !== undefined || isMember(raft.membership, memberId);
  }
}

/**
 * Promotes learners automatically once they keep up with the log: a learner is promoted when it has
 * all entries that the leader had an election timeout ago. Only the leader promotes.
 */
class LearnerPromotion {
  readonly #member: MembershipContext;
  readonly #view: () => ClusterView;
  #ticks = 0;
  /**
   * The index that a learner must reach to be promoted: the leader's last index at the previous
   * check.
   */
  #catchUpIndex: number | undefined;

  constructor(host: MembershipContext, view: () => ClusterView) {
    this.#member = host;
    this.#view = view;
  }

  tick(): void {
    const { raft, options } = this.#member;
    if (++this.#ticks % options.raft.electionTicks !== 0) return;
    const catchUpIndex = this.#catchUpIndex;
    this.#catchUpIndex = raft.role === 'leader' ? raft.lastIndex : undefined;
    if (catchUpIndex !== undefined && raft.membershipSettled) this.#promote(catchUpIndex);
  }

  #promote(catchUpIndex: number): void {
    const { raft } = this.#member;
    const view = this.#view();
    for (const { memberId, name, promotion } of view.members) {
      const isReady = name !== '' && view.isUp(memberId) && view.match(memberId) >= catchUpIndex;
      if (promotion === undefined || !isReady) continue;
      const decision = decidePromotion(view, memberId);
      if (!('change' in decision)) continue;
      if (promotion.replaces === view.self && transferLeadership(this.#member, view)) return;
      raft.proposeMembership({ changes: decision.change, transition: 'auto', context: '' });
      return this.#member.wakeUp();
    }
  }
}
