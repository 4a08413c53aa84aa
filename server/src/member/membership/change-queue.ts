import type { ErrorCode, MemberId, MemberInfo } from '@lockstep/client/protocol';
import { promotionsSince } from '../../core/cluster/cluster-version.ts';
import type { MemberRecord, MemberTable } from '../../core/cluster/member-table.ts';
import { isVoter, type MemberChange } from '../../core/raft/membership.ts';
import { type Membership, noMember } from '../../core/raft/types.ts';
import { blocksProgress } from '../../unhealthy-reasons.ts';
import { type ChangeOutcome, type ChangeRequest, encodeRequest } from './change-request.ts';
import { type Addition, type ClusterView, decide, keepsQuorum } from './change-rules.ts';
import { addedMemberIdOf } from './cluster-identity.ts';
import { highestCommonVersion } from './cluster-upgrade.ts';
import type { MembershipContext } from './context.ts';

const waitingMax = 64;

interface PendingChange {
  readonly number: number;
  readonly request: ChangeRequest;
  readonly deadlineTick: number;
  readonly done: (outcome: ChangeOutcome) => void;
  /**
   * True if another member forwarded the request. That member sends it again if this member does
   * not lead.
   */
  readonly isForwarded: boolean;
  /** The leader to which the request was forwarded; '' while the request waits here. */
  sentTo: MemberId;
  /**
   * True if this leader, which the change removes, has already tried to transfer its leadership.
   */
  triedTransfer: boolean;
  /**
   * The bytes received from each member at the time it was pinged for this request. A higher count
   * means that it has responded.
   */
  readonly pinged: Map<MemberId, number>;
}

/** The change that is proposed but not applied yet; one at a time. */
interface ChangeInProgress {
  readonly waiting: PendingChange;
  readonly memberId: MemberId;
  /** The proposed log entry; undefined for a command, whose outcome `propose` reports. */
  readonly entry: { readonly index: number; readonly term: number } | undefined;
}

/**
 * Requests to change the membership. The member that receives a request forwards it to the leader.
 * The leader handles one request at a time, based on the last applied membership.
 *
 * Requests travel as messages, so that the leader can refuse an invalid change. A change in the log
 * takes effect even if it is invalid.
 */
export class MembershipChanges {
  readonly #member: MembershipContext;
  readonly #view: () => ClusterView;
  #waiting: PendingChange[] = [];
  #inProgress: ChangeInProgress | undefined;
  #tick = 0;
  #lastNumber = 0;

  constructor(host: MembershipContext, view: () => ClusterView) {
    this.#member = host;
    this.#view = view;
  }

  get isBusy(): boolean {
    return this.#inProgress !== undefined || this.#waiting.length > 0;
  }

  request(
    request: ChangeRequest,
    done: (outcome: ChangeOutcome) => void,
    isForwarded = false,
  ): void {
    if (this.#waiting.length >= waitingMax) return done(failed('too_many_requests'));
    this.#waiting.push({
      number: ++this.#lastNumber,
      request,
      deadlineTick: this.#tick + this.#member.options.callTicks,
      done,
      isForwarded,
      sentTo: noMember,
      triedTransfer: false,
      pinged: new Map(),
    });
    this.#member.wakeUp();
  }

  tick(): void {
    this.#tick++;
    const { raft } = this.#member;
    for (const waiting of [...this.#waiting]) {
      if (waiting.deadlineTick > this.#tick) continue;
      const isLeaderless = waiting.sentTo === noMember && raft.leader === noMember;
      this.#settle(waiting, failed(isLeaderless ? 'no_leader' : 'timeout'));
    }
    const late = this.#inProgress;
    if (late !== undefined && late.waiting.deadlineTick <= this.#tick) this.#end(failed('timeout'));
    this.#forward();
  }

  /**
   * Completes the change in progress and starts the next. Called in each loop iteration, after
   * committed entries are applied.
   */
  step(): void {
    this.#checkEntry();
    const { raft } = this.#member;
    while (raft.membershipSettled && this.#inProgress === undefined) {
      const next = this.#waiting.find(({ sentTo }) => sentTo === noMember);
      if (next === undefined || !this.#begin(next)) return;
    }
  }

  #checkEntry(): void {
    const { entry, memberId = noMember } = this.#inProgress ?? {};
    if (entry === undefined || this.#member.appliedIndex < entry.index) return;
    // A new leader may have overwritten the entry.
    const isOurs = this.#member.raft.termAt(entry.index) === entry.term;
    this.#end(isOurs ? this.#success(memberId) : failed('leader_changed'));
  }

  /** Proposes or refuses the change. Returns false if the request has to wait. */
  #begin(waiting: PendingChange): boolean {
    const { request } = waiting;
    const decision = decide(this.#view(), request);
    if ('refused' in decision && this.#isUpgradePending(decision.refused)) return false;
    if ('refused' in decision) this.#settle(waiting, failed(decision.refused));
    else if ('move' in decision) this.#updateAddress(waiting, decision.move);
    else if ('add' in decision) this.#add(waiting, decision.add);
    else if (!this.#hasQuorumAnswered(waiting, decision.change)) return false;
    else if (this.#transferBeforeRemoval(waiting, decision.change)) return false;
    else {
      const memberId = 'memberId' in request ? request.memberId : noMember;
      this.#propose(waiting, decision.change, { memberId, context: '' });
    }
    return true;
  }

  /**
   * Pings the members, and returns true once enough have replied to form a quorum after the change.
   * An open link isn't enough, since it stays up for several seconds after a member hangs. Neither
   * is the reply of a member that can't acknowledge entries.
   */
  #hasQuorumAnswered({ pinged }: PendingChange, change: readonly MemberChange[]): boolean {
    const { links, options, raft } = this.#member;
    const answered = new Set([options.memberId]);
    for (const { peer } of links.up()) {
      const [before, now] = [pinged.get(peer.id), peer.traffic.receivedBytes];
      if (before === undefined) {
        pinged.set(peer.id, now);
        peer.ping();
      } else if (now > before && !blocksProgress(peer.unhealthy)) answered.add(peer.id);
    }
    return keepsQuorum(raft.membership.voters, change, (id) => answered.has(id));
  }

  /**
   * Returns true if a `cluster_too_old` rejection is only temporary. A new cluster starts at the
   * lowest version, and the entry that raises it may not be applied yet.
   */
  #isUpgradePending(refused: ErrorCode): boolean {
    if (refused !== 'cluster_too_old') return false;
    const { raft, machine, links } = this.#member;
    return (highestCommonVersion(raft, machine.build, links.up()) ?? 0) >= promotionsSince;
  }

  #updateAddress(waiting: PendingChange, { promotion: _, ...record }: MemberRecord): void {
    this.#markInProgress(waiting, { memberId: record.memberId, entry: undefined });
    this.#member.propose({ type: 'register', ...record }, (outcome) => {
      if (this.#inProgress?.waiting !== waiting) return;
      if (!outcome.ok) return this.#end(failed(outcome.code));
      const isRefused = outcome.reply.type !== 'register' || outcome.reply.refused !== undefined;
      this.#end(isRefused ? failed('member_not_found') : this.#success(record.memberId));
    });
  }

  #add(waiting: PendingChange, { peerAddress, promotion, instead }: Addition): void {
    const { raft, options, machine } = this.#member;
    const memberId = addedMemberIdOf(options.clusterId, raft.lastIndex + 1);
    if (machine.members.get(memberId) !== undefined) {
      return this.#settle(waiting, failed('member_exists'));
    }
    const added = { memberId, name: '', peerAddress, clientAddress: '', directoryId: '' };
    const record: MemberRecord = promotion === undefined ? added : { ...added, promotion };
    const changes: MemberChange[] = [{ action: 'addLearner', member: memberId }];
    if (instead !== undefined) changes.push({ action: 'remove', member: instead });
    this.#propose(waiting, changes, { memberId, context: JSON.stringify(record) });
  }

  /**
   * Before its own removal, a leader transfers its leadership if possible, so that the cluster does
   * not wait for an election.
   */
  #transferBeforeRemoval(waiting: PendingChange, changes: readonly MemberChange[]): boolean {
    const { self } = this.#view();
    const isRemoved = changes.some(({ action, member }) => action === 'remove' && member === self);
    if (!isRemoved || waiting.triedTransfer) return false;
    waiting.triedTransfer = true;
    return transferLeadership(this.#member, this.#view());
  }

  #propose(
    waiting: PendingChange,
    changes: readonly MemberChange[],
    { memberId, context }: { readonly memberId: MemberId; readonly context: string },
  ): void {
    const { raft } = this.#member;
    const entry = { index: raft.lastIndex + 1, term: raft.term };
    const refused = raft.proposeMembership({ changes, transition: 'auto', context });
    if (refused !== undefined) return this.#settle(waiting, failed('unhealthy_cluster'));
    this.#markInProgress(waiting, { memberId, entry });
    this.#member.wakeUp();
  }

  #markInProgress(waiting: PendingChange, what: Omit<ChangeInProgress, 'waiting'>): void {
    this.#waiting = this.#waiting.filter((other) => other !== waiting);
    this.#inProgress = { waiting, ...what };
  }

  #end(outcome: ChangeOutcome): void {
    const ended = this.#inProgress;
    this.#inProgress = undefined;
    ended?.waiting.done(outcome);
    this.#member.wakeUp();
  }

  #settle(waiting: PendingChange, outcome: ChangeOutcome): void {
    this.#waiting = this.#waiting.filter((other) => other !== waiting);
    waiting.done(outcome);
  }

  #success(memberId: MemberId): ChangeOutcome {
    const { machine, raft } = this.#member;
    return { ok: true, memberId, members: memberInfos(machine.members, raft) };
  }

  #forward(): void {
    const { raft, links } = this.#member;
    if (raft.role === 'leader') return;
    for (const waiting of [...this.#waiting]) {
      if (waiting.isForwarded) this.#settle(waiting, failed('not_leader'));
      else if (waiting.sentTo === noMember && raft.leader !== noMember) {
        const { number, request } = waiting;
        const text = encodeRequest(request);
        const isSent = links.peer(raft.leader)?.send({ type: 'changeRequest', number, text });
        if (isSent === true) waiting.sentTo = raft.leader;
      }
    }
  }

  replied(from: MemberId, number: number, outcome: ChangeOutcome): void {
    const waiting = this.#waiting.find((one) => one.number === number && one.sentTo === from);
    if (waiting === undefined) return;
    // The other member no longer leads and did not handle the request: the next tick sends it to
    // the new leader.
    if (!outcome.ok && outcome.code === 'not_leader') waiting.sentTo = noMember;
    else this.#settle(waiting, outcome);
  }

  /**
   * Fails the requests that were sent over the link, because the leader may have carried them out.
   */
  linkLost(peer: MemberId): void {
    for (const waiting of [...this.#waiting]) {
      if (waiting.sentTo === peer) this.#settle(waiting, failed('leader_changed'));
    }
  }

  close(): void {
    const inProgress = this.#inProgress;
    this.#inProgress = undefined;
    inProgress?.waiting.done(failed('server_stopped'));
    for (const waiting of [...this.#waiting]) this.#settle(waiting, failed('server_stopped'));
  }
}

/**
 * Transfers leadership to the linked voter with the longest log. Returns false if no voter is
 * linked.
 */
export function transferLeadership(
  { raft }: Pick<MembershipContext, 'raft'>,
  view: ClusterView,
): boolean {
  const [best] = view.membership.voters
    .filter((id) => id !== view.self && view.isUp(id))
    .sort((left, right) => view.match(right) - view.match(left));
  return best !== undefined && raft.transfer(best);
}

function failed(code: ErrorCode): ChangeOutcome {
  return { ok: false, code };
}

export function memberInfos(
  members: MemberTable,
  { membership }: { readonly membership: Membership },
): MemberInfo[] {
  return members.list().map(({ memberId, name, clientAddress, peerAddress, promotion }) => ({
    memberId,
    name,
    clientAddress,
    peerAddress,
    isLearner: !isVoter(membership, memberId),
    promotes: promotion === undefined ? undefined : true,
    replaces: promotion?.replaces || undefined,
  }));
}
