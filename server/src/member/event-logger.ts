import { describeUnhealthy, type UnhealthyReason } from '@lockstep/client/internal/base';
import type { Alarm } from '@lockstep/client/protocol';
import type { MemberTable } from '../core/cluster/member-table.ts';
import type { LostEntries } from '../core/raft/ready.ts';
import type { Membership } from '../core/raft/types.ts';
import { earlyCompactionMessage, type Shortage } from './background/early-compactions.ts';
import { mebibytes } from './background/quota.ts';
import { clockSkewMessage } from './cluster-time.ts';
import type { MemberEvent, MemberEventName } from './log-events.ts';
import { lostEntriesMessage } from './lost-entry-tracker.ts';

const slowWriteMs = 500;
const slowWarningTicks = 100;
/**
 * How many connection failures are remembered, so that each is logged once rather than on every
 * attempt.
 */
const refusalsMax = 256;

/** Reports a member's important events as log messages. Individual requests are not reported. */
export class EventLogger {
  readonly #emit: (event: MemberEvent) => void;
  readonly #members: () => MemberTable;
  readonly #refusals = new Map<string, string>();
  #cooldownTicks = 0;
  #closed = false;

  constructor(emit: (event: MemberEvent) => void, members: () => MemberTable) {
    this.#emit = emit;
    this.#members = members;
  }

  #report(name: MemberEventName, sentence: string, fields: MemberEvent['fields'] = {}): void {
    if (!this.#closed) this.#emit({ name, sentence, fields });
  }

  #nameOf(memberId: string): string {
    const record = this.#members().get(memberId);
    return record?.name || record?.peerAddress || memberId;
  }

  /** Stops reporting, since any later events are just side effects of the shutdown. */
  close(): void {
    this.#closed = true;
  }

  joined(term: number): void {
    this.#report('joined', 'joined the cluster', { term });
  }

  leaderElected(leaderId: string, term: number): void {
    const leader = this.#nameOf(leaderId);
    const fields = { leader, leaderId, term };
    this.#report('leader_elected', `${leader} was elected leader`, fields);
  }

  leaderLost(leaderId: string, term: number): void {
    const leader = this.#nameOf(leaderId);
    const fields = { leader, leaderId, term };
    this.#report('leader_lost', `lost leader ${leader}; no leader is currently known`, fields);
  }

  healthChanged(reason: UnhealthyReason | undefined): void {
    if (reason === undefined) this.#report('healthy', 'this member is healthy again');
    else this.#report('unhealthy', `unhealthy: ${describeUnhealthy(reason)}`, { reason });
  }

  noLeader(seconds: number, problems: readonly string[]): void {
    const reason = problems.join('; ');
    this.#report('no_leader', `no leader for ${seconds} s: ${reason}`, { seconds, reason });
  }

  becameLeader(term: number): void {
    this.#report('became_leader', 'became the leader', { term });
  }

  steppedDown(term: number): void {
    this.#report('stepped_down', `stepped down as leader in term ${term}`, { term });
  }

  proposedAgain(count: number): void {
    this.#report(
      'proposed_again',
      `resubmitting ${count} ${count === 1 ? 'proposal' : 'proposals'} after a leader change`,
      {
        count,
      },
    );
  }

  /** Logs, on the leader, that a follower lost entries it had acknowledged. */
  entriesLost(lost: LostEntries): void {
    const { member: ofId, confirmed, present } = lost;
    const of = this.#nameOf(ofId);
    this.#report('entries_lost', lostEntriesMessage(lost, of), { of, ofId, confirmed, present });
  }

  clockDiffers(ofId: string, aheadMs: number): void {
    const of = this.#nameOf(ofId);
    const seconds = Math.round(aheadMs / 1000);
    this.#report('clock_differs', clockSkewMessage(of, aheadMs), { of, ofId, seconds });
  }

  snapshotSaved(saved: { index: number; term: number; bytes: number; ms: number }): void {
    const ms = Math.round(saved.ms);
    this.#report('snapshot_saved', `saved a snapshot at index ${saved.index}`, { ...saved, ms });
  }

  snapshotSent(toId: string, index: number): void {
    const to = this.#nameOf(toId);
    this.#report('snapshot_sent', `sent a snapshot at index ${index} to ${to}`, {
      to,
      toId,
      index,
    });
  }

  catchUpRestarted(ofId: string, bytes: number): void {
    const of = this.#nameOf(ofId);
    const sentence =
      `${of} will need another snapshot, because the log that it has yet to receive grew to ` +
      `${mebibytes(bytes)} MiB, which is more than this member can keep. Give ${of} a faster ` +
      'network or disk, write less until it has caught up, or raise --log-bytes-kept on this member';
    this.#report('catch_up_restarted', sentence, { of, ofId, bytes });
  }

  snapshotInstalled(installed: { index: number; term: number; revision: number }): void {
    const { index } = installed;
    this.#report('snapshot_installed', `installed a snapshot at index ${index}`, installed);
  }

  backupCanceled(sentence: string, fields: { revision: number; bytes: number }): void {
    this.#report('backup_canceled', sentence, fields);
  }

  compacted(revision: number): void {
    this.#report('compacted', `compacted history before revision ${revision}`, { revision });
  }

  historyDiscarded(shortage: Shortage): void {
    const nameOf = (id: string): string => this.#nameOf(id);
    const members = shortage.memberIds.map(nameOf).sort().join(', ');
    const fields = { lacking: shortage.of, members };
    this.#report('history_discarded', earlyCompactionMessage(shortage, nameOf), fields);
  }

  alarmRaised({ memberId, alarm }: Alarm): void {
    const of = this.#nameOf(memberId);
    const fields = { alarm, of, ofId: memberId };
    if (alarm === 'corrupt') {
      this.#report(
        'hash_mismatch',
        `the state of ${of} has diverged from the other members`,
        fields,
      );
    } else this.#report('alarm_raised', `${of} raised a ${alarm} alarm`, fields);
  }

  alarmCleared({ memberId, alarm }: Alarm): void {
    const of = this.#nameOf(memberId);
    this.#report('alarm_cleared', `the ${alarm} alarm on ${of} was cleared`, {
      alarm,
      of,
      ofId: memberId,
    });
  }

  /** Logs a new cluster version, whether it came from a log entry or a snapshot. */
  clusterVersionRaised(version: number, before: number): void {
    // Don't word a change from version 1 as an upgrade. Every log starts there, so it happens in
    // every new cluster and on log replay.
    const how = before === 1 ? 'is' : `was raised from ${before} to`;
    const sentence = `the cluster version ${how} ${version}`;
    this.#report('cluster_version_raised', sentence, { version, before });
  }

  membersChanged({ voters, learners }: Membership): void {
    const [voting, learning] = [voters, learners].map((ids) =>
      ids.map((id) => this.#nameOf(id)).join(', '),
    );
    const rest = learning === '' ? '' : `; learners: ${learning}`;
    const fields = { voters: voting ?? '', learners: learning ?? '' };
    this.#report('members_changed', `membership changed; voters: ${voting}${rest}`, fields);
  }

  peerUp(peerId: string, address: string): void {
    const peer = this.#nameOf(peerId);
    this.#refusals.delete(address);
    this.#report('peer_up', `connected to ${peer} at ${address}`, { peer, peerId, address });
  }

  peerUnreachable(peerId: string, address: string, reason: string): void {
    if (!this.#isNewRefusal(address, reason)) return;
    const peer = this.#nameOf(peerId);
    const fields = { peer, peerId, address, reason };
    this.#report('peer_unreachable', `cannot connect to ${peer} at ${address}: ${reason}`, fields);
  }

  peerDown(peerId: string, address: string, reason: string): void {
    const peer = this.#nameOf(peerId);
    const fields = { peer, peerId, address, reason };
    this.#report('peer_down', `lost the connection to ${peer} at ${address}: ${reason}`, fields);
  }

  /** Called when this member refuses the link of another member. Reports each reason once. */
  memberRefused(other: { name: string; memberId: string; address: string }, reason: string): void {
    if (!this.#isNewRefusal(other.memberId, reason)) return;
    const { name: peer, memberId: peerId, address } = other;
    const sentence = `rejected a connection from ${peer} at ${address}: ${reason}`;
    this.#report('member_refused', sentence, { peer, peerId, address, reason });
  }

  /** Called when another member rejects a connection from this member. */
  refused(address: string, reason: string): void {
    if (!this.#isNewRefusal(address, reason)) return;
    this.#report('refused', `${address} rejected the connection from this member: ${reason}`, {
      address,
      reason,
    });
  }

  #isNewRefusal(subject: string, reason: string): boolean {
    if (this.#refusals.get(subject) === reason) return false;
    if (this.#refusals.size >= refusalsMax) this.#refusals.clear();
    this.#refusals.set(subject, reason);
    return true;
  }

  erasurePostponed(bytes: number): void {
    const sentence = `erased values will remain on disk until another ${Math.ceil(bytes / 2 ** 20)} MiB of disk space is available`;
    this.#report('erasure_postponed', sentence, { bytes });
  }

  /** Called once per tick with the duration of the slowest log write since the last tick. */
  logWriteTook(writeMs: number): void {
    if (this.#cooldownTicks > 0) this.#cooldownTicks--;
    if (writeMs < slowWriteMs || this.#cooldownTicks > 0) return;
    this.#cooldownTicks = slowWarningTicks;
    const ms = Math.round(writeMs);
    this.#report('slow_disk', `slow disk: a Raft log write took ${ms} ms`, { ms });
  }
}
