import { assert } from '../../../server/src/core/base/assert.ts';
import { crc32c } from '../../../server/src/core/base/crc32c.ts';
import { finish } from '../../../server/src/core/base/pausable-work.ts';
import type { Command } from '../../../server/src/core/commands/command.ts';
import { decodeCommand } from '../../../server/src/core/commands/command-codec.ts';
import type { KeyValue } from '../../../server/src/core/model.ts';
import { YieldBudget } from '../../../server/src/core/mvcc/yield-budget.ts';
import { decodeChange } from '../../../server/src/core/raft/membership.ts';
import type { Message, VoteRequest } from '../../../server/src/core/raft/message.ts';
import type { Entry } from '../../../server/src/core/raft/types.ts';
import { type ApplyResult, Machine } from '../../../server/src/core/state-machine.ts';
import type { MemberEvent } from '../../../server/src/member/log-events.ts';
import type { Member } from '../../../server/src/member/member.ts';
import { decodeFrame, encodeFrame } from '../../../server/src/member/peers/frame.ts';
import { atFoundingRevision, foundingIndex } from '../../../server/testing/old-directory.ts';
import type { SimHost } from '../cluster/sim-host.ts';
import type { Coverage } from './coverage.ts';
import { MessageRate } from './message-rate.ts';

const messagesFrameType = encodeFrame({ type: 'messages', messages: [] })[0];

/** Commands of simulated members pause after each key, because a workload has few keys. */
export const keysPerStep = 1;

interface Life {
  readonly member: Member;
  /** The state of a running process, which must never decrease. */
  committed: number;
  term: number;
}

/**
 * Safety checks that run after every event, despite faults (paper, figure 3): election safety,
 * state machine safety, log matching of committed entries, terms and commit indexes that never
 * decrease, and equal state at equal index. A violation throws.
 */
export class Checks {
  readonly #coverage: Coverage;
  readonly #leaderByTerm = new Map<number, string>();
  readonly #entryByIndex = new Map<number, string>();
  readonly #commands = new Map<number, Command['type'] | undefined>();
  readonly #hashByIndex = new Map<number, { hash: number; host: string }>();
  readonly #lives = new Map<SimHost, Life>();
  /** The highest term in any message of each host, which must survive a crash. */
  readonly #terms = new Map<SimHost, number>();
  readonly #votes = new Map<string, string>();
  /**
   * By vote request: the last index of the candidate, and the commit index of the voter when the
   * request was sent.
   */
  readonly #voteRequests = new Map<string, { lastIndex: number; committed: number }>();
  /** The time until which each resumed host must not campaign. */
  readonly #quiet = new Map<SimHost, number>();
  readonly #rate = new MessageRate();
  now: () => number = () => 0;
  #wasJoint = false;
  allowFailure = false;
  /** Applies every committed entry once, in order; the state of all members must equal it. */
  readonly reference = atFoundingRevision(new Machine());
  #referenceIndex = foundingIndex();
  readonly #revisionByIndex = new Map([[foundingIndex(), this.reference.store.revision]]);
  /** All versions ever written, in revision order. */
  readonly history: KeyValue[] = [];
  /** Called for every command when the first member applies it. */
  onApplied: (applied: ApplyResult, command: Command, now: number) => void = () => {};

  constructor(coverage: Coverage) {
    this.#coverage = coverage;
  }

  forgetTerm(host: SimHost): void {
    this.#terms.delete(host);
  }

  started(host: SimHost, member: Member): void {
    const known = this.#terms.get(host) ?? 0;
    assert(
      member.raft.term >= known,
      `${host.name} lost term ${known} and restarted in term ${member.raft.term}`,
    );
    this.#lives.set(host, { member, committed: 0, term: 0 });
  }

  memberFailed(host: SimHost, error: Error): void {
    const isExpected =
      this.allowFailure ||
      host.mayFail.some(({ why, untilLife }) => host.life <= untilLife && why.test(error.message));
    assert(isExpected, `${host.name} stopped by itself: ${error.message}`);
  }

  /** Returns the type of the command in an entry; undefined for other entries. */
  applied(host: SimHost, entry: Entry, now: number): Command['type'] | undefined {
    const content = `${entry.term}.${entry.kind}.${entry.payload.length}.${crc32c(entry.payload)}`;
    const known = this.#entryByIndex.get(entry.index);
    if (known === undefined) this.#entryByIndex.set(entry.index, content);
    else {
      assert(
        known === content,
        `state machine safety: ${host.name} applied ${content} at index ${entry.index}, other members applied ${known}`,
      );
    }
    if (entry.index === this.#referenceIndex + 1) {
      this.#commands.set(entry.index, this.#applyToReference(entry, now));
      this.#revisionByIndex.set(entry.index, this.reference.store.revision);
    }
    return this.#commands.get(entry.index);
  }

  /**
   * Checks that an installed snapshot has the revision that the reference had at the same index.
   */
  installed(host: SimHost, { index, revision }: MemberEvent['fields']): void {
    const due = this.#revisionByIndex.get(Number(index));
    assert(
      revision === due,
      `${host.name} installed a snapshot of index ${index} at revision ${revision} instead of ${due}`,
    );
  }

  #applyToReference(entry: Entry, now: number): Command['type'] | undefined {
    this.#referenceIndex = entry.index;
    this.reference.reachTerm(entry.term);
    if (entry.kind === 'membership') {
      this.reference.applyMembership(decodeChange(entry.payload));
    } else if (entry.payload.length > 0) {
      const { command } = decodeCommand(entry.payload);
      // Only the content of a full archive may depend on where a command pauses.
      const pace =
        command.type === 'archive' ? new YieldBudget(keysPerStep) : this.reference.pace();
      const applied = finish(this.reference.applySteps(entry.payload, entry.index, pace));
      this.reference.store.publish();
      this.history.push(...applied.events.slice());
      this.onApplied(applied, command, now);
      return command.type;
    }
    return undefined;
  }

  /** Checks every running member; called after each event of the simulation. */
  check(hosts: readonly SimHost[]): void {
    for (const host of hosts) {
      const life = this.#lives.get(host);
      if (host.member === undefined || life?.member !== host.member) continue;
      this.#lookAt(host, life);
    }
  }

  #lookAt(host: SimHost, life: Life): void {
    const { raft, applyLoop } = life.member;
    if (applyLoop.isHeldBack) {
      this.#coverage.reach('result held back until the leader had applied the command');
    }
    assert(raft.term >= life.term, `${host.name} lowered its term`);
    assert(raft.committed >= life.committed, `${host.name} lowered its commit index`);
    life.term = raft.term;
    life.committed = raft.committed;
    if (raft.role !== 'leader') return;
    const leader = this.#leaderByTerm.get(raft.term);
    if (leader === undefined) {
      this.#leaderByTerm.set(raft.term, host.name);
      this.#coverage.reach('leader elected');
    }
    assert(
      leader === undefined || leader === host.name,
      `election safety: ${leader} and ${host.name} are both leaders of term ${raft.term}`,
    );
    const joint = raft.membership.outgoing.length > 0;
    if (joint && !this.#wasJoint) this.#coverage.reach('joint membership entered');
    if (!joint && this.#wasJoint) this.#coverage.reach('joint membership left');
    this.#wasJoint = joint;
  }

  /** Records what must survive a crash: the term of each reply, and votes. */
  sent(host: SimHost, frame: Uint8Array): void {
    if (frame[0] !== messagesFrameType) return;
    const decoded = decodeFrame(frame);
    if (decoded.type !== 'messages') return;
    this.#rate.count(host.name, decoded.messages.length, this.now());
    for (const message of decoded.messages) this.#checkMessage(host, message);
  }

  #checkMessage(host: SimHost, message: Message): void {
    switch (message.type) {
      case 'voteRequest':
        this.#recordVoteRequest(message);
        if (!message.transfer) this.#checkQuiet(host);
        if (message.preVote) return;
        // A candidate votes for itself.
        this.#votesFor(host, message.term, message.from);
        break;
      case 'voteReply':
        if (!message.granted) return;
        if (message.preVote) return this.#checkPromise(host, message);
        this.#votesFor(host, message.term, message.to);
        break;
      case 'appendReply':
        // A reply with index 0 only informs an old leader of the new term, and need not be durable.
        if (!message.success || message.index === 0) return;
        break;
      default:
        return;
    }
    this.#terms.set(host, Math.max(message.term, this.#terms.get(host) ?? 0));
  }

  #votesFor(host: SimHost, term: number, candidate: string): void {
    const key = `${host.name} in term ${term}`;
    const vote = this.#votes.get(key) ?? candidate;
    assert(vote === candidate, `${key} voted for both ${vote} and ${candidate}`);
    this.#votes.set(key, vote);
  }

  /**
   * Checks that no pre-vote was granted to a candidate whose log lacks entries that the voter had
   * committed before the request (thesis 9.6). For real votes this follows from the other checks.
   */
  #checkPromise(host: SimHost, { from, to, term }: Message): void {
    const request = this.#voteRequests.get(`${to} to ${from}: ${term}`);
    if (request === undefined) return;
    assert(
      request.lastIndex >= request.committed,
      `${host.name} granted a pre-vote to a candidate with last index ${request.lastIndex}, but has committed index ${request.committed}`,
    );
  }

  #recordVoteRequest({ from, to, term, lastIndex }: VoteRequest): void {
    const voter = [...this.#lives].find(([{ memberId }]) => memberId === to)?.[1];
    const committed = voter?.committed ?? 0;
    const key = `${from} to ${to}: ${term}`;
    const before = this.#voteRequests.get(key);
    // The network may duplicate a vote request, and the reply to either copy may arrive: use the
    // weaker condition.
    const least = Math.min(committed, before?.committed ?? committed);
    this.#voteRequests.set(key, {
      lastIndex: Math.max(lastIndex, before?.lastIndex ?? 0),
      committed: least,
    });
  }

  /**
   * Called when a host resumes after a pause so short that its leader's heartbeats kept arriving:
   * it must not campaign.
   */
  resumed(host: SimHost, quietUntil: number): void {
    this.#quiet.set(host, quietUntil);
    this.#coverage.reach('resumed member requested no votes');
  }

  #checkQuiet(host: SimHost): void {
    const until = this.#quiet.get(host) ?? 0;
    assert(
      this.now() >= until,
      `${host.name} campaigned after a short pause although its leader is alive`,
    );
  }

  /** Checks that members with equal applied index have equal state. */
  compareStates(hosts: readonly SimHost[]): void {
    this.#hashByIndex.set(this.#referenceIndex, {
      hash: this.reference.hash(),
      host: 'the reference',
    });
    for (const { member, name } of hosts) {
      if (member?.applyLoop.isConsistent !== true) continue;
      const hash = member.machine.hash();
      const known = this.#hashByIndex.get(member.appliedIndex);
      if (known === undefined) this.#hashByIndex.set(member.appliedIndex, { hash, host: name });
      else {
        assert(
          known.hash === hash,
          `${name} and ${known.host} differ in state at index ${member.appliedIndex}`,
        );
      }
    }
  }
}
