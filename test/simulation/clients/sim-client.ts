import { errorTable, type Once } from '@lockstep/client/internal/protocol';
import { assert } from '../../../server/src/core/base/assert.ts';
import { finish } from '../../../server/src/core/base/pausable-work.ts';
import type { Random } from '../../../server/src/core/base/random.ts';
import { runTxn } from '../../../server/src/core/mvcc/txn.ts';
import type { Member } from '../../../server/src/member/member.ts';
import type { Outcome as MemberOutcome } from '../../../server/src/member/proposals.ts';
import { readOnly } from '../../../server/test/support/store-requests.ts';
import type { History, Outcome, RangeOp, Request } from '../../support/checkers/history.ts';
import type { Coverage } from '../checks/coverage.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import type { SimHost } from '../cluster/sim-host.ts';
import { answerOf, commandOf, ranAs, readOf } from './sim-requests.ts';

const callTimeoutMs = 8_000;

/** Delays and losses between clients and members. */
export interface ClientFaults {
  delayMsMax: number;
  /** One in this many answers is lost; 0 disables losses. */
  lossOneIn: number;
}

/**
 * A client with one call at a time to a given member. Requests and answers are delayed. If an
 * answer is lost or the member crashes, the outcome is unknown. The history records all calls.
 */
export class SimClient {
  readonly name: string;
  readonly #cluster: SimCluster;
  readonly #history: History;
  readonly #random: Random;
  readonly #coverage: Coverage;
  readonly weather: ClientFaults;

  constructor(
    name: string,
    world: { cluster: SimCluster; history: History; random: Random; coverage: Coverage },
    weather: ClientFaults,
  ) {
    this.name = name;
    this.#cluster = world.cluster;
    this.#history = world.history;
    this.#random = world.random;
    this.#coverage = world.coverage;
    this.weather = weather;
  }

  pickRunningHost(): SimHost | undefined {
    const { running } = this.#cluster;
    return running.length === 0 ? undefined : this.#random.pick(running);
  }

  /** Calls `then` exactly once, in simulated time. */
  request(request: Request, host: SimHost, then: (outcome: Outcome) => void): void {
    const call = this.begin(request);
    this.send(request, host, (outcome) => {
      this.end(call, outcome);
      then(outcome);
    });
  }

  /** Records the start of a call that is then sent with {@link send}, possibly more than once. */
  begin(request: Request): number {
    return this.#history.begin(this.name, request, this.#cluster.stamp());
  }

  end(call: number, outcome: Outcome): void {
    this.#history.ended(call, outcome, this.#cluster.stamp());
  }

  send(request: Request, host: SimHost, then: (outcome: Outcome) => void, once?: Once): void {
    const { time } = this.#cluster;
    let isOver = false;
    const over = (outcome: Outcome): void => {
      if (isOver) return;
      isOver = true;
      this.#cluster.log(
        `${this.name} ${wordsOf(request)} at ${host.name}: ${wordsOfOutcome(outcome)}`,
      );
      then(outcome);
    };
    // The member may crash, or the answer may be lost.
    time.after(callTimeoutMs, () => over({ type: 'unknown' }));
    const answered = (outcome: Outcome): void => {
      const { lossOneIn } = this.weather;
      if (lossOneIn > 0 && this.#random.oneIn(lossOneIn)) {
        this.#coverage.reach('answer lost on its way to the client');
        return;
      }
      time.after(this.#delay(), () => over(outcome));
    };
    time.after(this.#delay(), () => {
      host.clock.run(() => {
        if (host.member === undefined) return over({ type: 'refused', code: 'connection refused' });
        this.#hand(request, host, host.member, { answered, once });
      });
      // Callbacks of a crashed process never run.
      if (host.member === undefined) over({ type: 'refused', code: 'connection refused' });
    });
  }

  #delay(): number {
    return this.#random.below(this.weather.delayMsMax + 1);
  }

  #hand(
    request: Request,
    host: SimHost,
    member: Member,
    { answered, once }: { answered: (outcome: Outcome) => void; once: Once | undefined },
  ): void {
    if (request.type === 'range') return this.#read(request, host, member, answered);
    if (request.type === 'renew') {
      member.background.leases.renew(request.lease, (code, ttl) => {
        if (code !== undefined) return answered(failed(code));
        answered({ type: 'ok', revision: 0, answer: { type: 'renew', ttlMs: ttl * 1_000 } });
      });
      return;
    }
    const command = commandOf(request);
    assert(command !== undefined, `a ${request.type} request must have a command`);
    if (member.raft.role !== 'leader') this.#coverage.reach('proposal forwarded');
    member.propose(command, (outcome) => answered(outcomeOf(outcome)), once);
  }

  #read(ask: RangeOp, host: SimHost, member: Member, answered: (outcome: Outcome) => void): void {
    const read = (): void => {
      if (member.isLoading) return answered(failed('no_leader'));
      const { store } = member.machine;
      if (!member.applyLoop.isConsistent) {
        this.#coverage.reach('read while a command was partially applied');
      }
      const outcome = finish(runTxn(store, readOnly(store), readOf(ask), Infinity));
      const { revision: past = 0 } = ask;
      const isGone = past > 0 && past < store.compactRevision;
      assert(
        isGone === ('refused' in outcome && outcome.refused === 'compacted'),
        `a read at revision ${past} was ${isGone ? 'not ' : ''}refused; the compact revision is ${store.compactRevision}`,
      );
      if ('refused' in outcome) return answered({ type: 'refused', code: outcome.refused });
      const [result] = outcome.reply.results;
      assert(result !== undefined, 'a read must have a result');
      answered({ type: 'ok', revision: store.revision, answer: ranAs(result) });
    };
    if (ask.isSerializable === true) {
      this.#coverage.reach('serializable read');
      return read();
    }
    member.readIndex((code) => {
      if (code !== undefined) return answered(failed(code));
      if (host.member === member && member.raft.role === 'follower') {
        this.#coverage.reach('linearizable read answered by a follower');
      }
      read();
    });
  }
}

export function failed(code: keyof typeof errorTable): Outcome {
  return errorTable[code].ambiguous ? { type: 'unknown' } : { type: 'refused', code };
}

export function outcomeOf(outcome: MemberOutcome): Outcome {
  if (!outcome.ok) return failed(outcome.code);
  const answer = answerOf(outcome.reply);
  if (answer !== undefined) return { type: 'ok', revision: outcome.revision, answer };
  return { type: 'refused', code: outcome.reply.type === 'refused' ? outcome.reply.code : '' };
}

function wordsOf(request: Request): string {
  switch (request.type) {
    case 'put':
      return `put ${request.key}=${request.value.slice(0, 8)}`;
    case 'range':
    case 'delete':
      return `${request.type} ${JSON.stringify(request.key)}`;
    case 'txn':
      return 'transaction';
    case 'grant':
      return 'grant';
    case 'compact':
      return `compact ${request.revision}`;
    default:
      return `${request.type} ${request.lease}`;
  }
}

function wordsOfOutcome(outcome: Outcome): string {
  if (outcome.type === 'ok') return `${outcome.answer.type} ${outcome.revision}`;
  return outcome.type === 'refused' ? outcome.code : 'unknown';
}
