import {
  type Alarm,
  type ErrorCode,
  type LeaseId,
  RequestError,
  type WatchEndReason,
} from '@lockstep/client/internal/protocol';
import { resolveConfig } from '../../../server/src/config/config.ts';
import { type Build, thisBuild } from '../../../server/src/core/cluster/cluster-version.ts';
import type { Command } from '../../../server/src/core/commands/command.ts';
import { membershipOf } from '../../../server/src/core/raft/membership.ts';
import { Machine } from '../../../server/src/core/state-machine.ts';
import type { Cancel, Clock, PeerNetwork } from '../../../server/src/io-interfaces.ts';
import { genesisIndex, genesisTerm, type Recovered } from '../../../server/src/member/bootstrap.ts';
import type { MemberEvents } from '../../../server/src/member/log-events.ts';
import { Member } from '../../../server/src/member/member.ts';
import { MemberStore } from '../../../server/src/member/store.ts';
import { Histogram } from '../../../server/src/metrics/histogram.ts';
import { memberOptions } from '../../../server/src/start/member-options.ts';
import type { SnapshotFiles } from '../../../server/src/storage/snapshots/snapshot-files.ts';
import type { Wal } from '../../../server/src/storage/wal/wal.ts';
import type {
  AuthChange,
  ReadOptions,
  SnapshotStream,
  StoreStatus,
} from '../../../server/src/store.ts';
import { PlannedSnapshots } from './planned-snapshots.ts';

/**
 * The store of a member that runs alone, without a disk. Time stands still, and a call has had all
 * its effects when it returns, so that tests wait for nothing but promises.
 *
 * The switches cause faults in calls that concern the whole cluster: all writes, and linearizable
 * reads. What the test itself changes, for instance with `raise`, is not affected.
 */
export class TestStore extends MemberStore {
  readonly #member: Member;
  readonly #propose: Member['propose'];
  #held: (() => void)[] | undefined;
  hasLeader = true;
  /** The next write runs, but its caller gets the error `leader_changed`. */
  loseNextReply = false;
  /** If set, every call fails with this error. */
  failure: Error | undefined;
  /** Runs once between the authorization of the next write and the write. */
  meanwhile: (() => void) | undefined;
  /** The number of calls, including delayed ones. */
  calls = 0;
  readonly snapshots = new PlannedSnapshots();
  readonly #clock: StoppedClock;
  /** Lets 10 ms pass. */
  readonly tick: () => void;

  constructor(build: Build = thisBuild) {
    const clock = new StoppedClock();
    const member = startMember(clock, build);
    super(member);
    this.#member = member;
    this.#propose = member.propose.bind(member);
    this.tick = clock.tick;
    this.#clock = clock;
    this.#intercept(member);
  }

  /** Passes the calls of the store to the switches. */
  #intercept(member: Member): void {
    const readIndex = member.readIndex.bind(member);
    const moveLeader = member.moveLeader.bind(member);
    const change = member.membership.request.bind(member.membership);
    member.propose = (command, done, ...who) => {
      const { meanwhile } = this;
      this.meanwhile = undefined;
      const run = (): void => {
        meanwhile?.();
        const isLost = this.loseNextReply;
        this.loseNextReply = false;
        this.#propose(command, (outcome) => done(isLost ? lost : outcome), ...who);
        // A second renewal in the same tick would wait for the next one.
        if (command.type === 'leaseRenew') this.tick();
      };
      this.#call(run, (code) => done({ ok: false, code }));
    };
    member.readIndex = (done) => this.#call(() => readIndex(done), done);
    member.moveLeader = (target, done) => this.#call(() => moveLeader(target, done), done);
    member.membership.request = (request, done) => {
      const refuse = (code: ErrorCode): void => done({ ok: false, code });
      this.#call(() => change(request, done), refuse);
    };
  }

  #call(run: () => void, refuse: (code: ErrorCode) => void): void {
    this.calls++;
    const answer = (): void => {
      if (this.failure instanceof RequestError) refuse(this.failure.code);
      else if (this.failure !== undefined) throw this.failure;
      else if (!this.hasLeader) refuse('no_leader');
      else run();
    };
    if (this.#held === undefined) answer();
    else this.#held.push(answer);
  }

  get revision(): number {
    return this.#member.machine.store.revision;
  }

  /** Sets the time of the next writes. By default they have none. */
  set time(time: Date) {
    this.#clock.wall = time.getTime();
  }

  get watchers(): number {
    return this.#member.watchDispatcher.watches;
  }

  get heldCalls(): number {
    return this.#held?.length ?? 0;
  }

  /** Delays all calls until {@link release}. */
  hold(): void {
    this.#held ??= [];
  }

  release(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const run of held) run();
  }

  endWatches(reason: WatchEndReason): void {
    this.#member.watchDispatcher.endAll(reason);
  }

  /** Sends progress notifications to the watches that requested them. */
  progress(): void {
    this.#member.watchDispatcher.compacted();
  }

  raise(alarm: Alarm): void {
    this.#apply({ type: 'raiseAlarm', ...alarm });
  }

  changePermissions(change: AuthChange): void {
    this.#apply({ type: 'auth', change });
  }

  expire(id: LeaseId): void {
    const renewals = this.#member.machine.leases.get(id)?.renewals ?? 0;
    this.#apply({ type: 'leaseExpire', marks: [{ id, renewals }] });
  }

  /** Compacts all history, as the member does automatically after an hour. */
  archive(): void {
    this.#apply({ type: 'archive', revision: this.revision, stepsMax: 1e6, bytesMax: 1e9 });
  }

  /** @throws RequestError if the command is refused. */
  #apply(command: Command): void {
    let refusal: ErrorCode | undefined;
    const done: Parameters<Member['propose']>[1] = (outcome) => {
      if (!outcome.ok) refusal = outcome.code;
      else if (outcome.reply.type === 'refused') refusal = outcome.reply.code;
    };
    const root = { user: 'root', authRevision: this.auth().revision };
    this.#propose(command, done, undefined, root);
    if (refusal !== undefined) throw new RequestError(refusal);
  }

  /** Expires all registered clients. */
  forget(): void {
    this.#member.machine.replies.restore([]);
  }

  /** Tests give this store the identity that they need, and expect no heartbeat of its own. */
  override epochs(): readonly never[] {
    return [];
  }

  override status(): StoreStatus {
    const status = super.status();
    return this.hasLeader ? status : { ...status, leaderId: undefined };
  }

  override async snapshot(options: ReadOptions, format?: 'etcd'): Promise<SnapshotStream> {
    return this.snapshots.replace(await super.snapshot(options, format));
  }
}

const lost = { ok: false, code: 'leader_changed' } as const;

/**
 * Runs everything that a member defers before the call that caused it returns. Time stands still
 * between ticks.
 */
class StoppedClock implements Clock {
  readonly #deferred: (() => void)[] = [];
  #isRunning = false;
  tick: () => void = () => {};
  wall = 0;

  monotonicMs(): number {
    return 0;
  }

  wallMs(): number {
    return this.wall;
  }

  every(_periodMs: number, run: () => void): Cancel {
    this.tick = run;
    return () => {};
  }

  defer(run: () => void): void {
    this.#deferred.push(run);
    if (this.#isRunning) return;
    this.#isRunning = true;
    try {
      while (this.#deferred.length > 0) this.#deferred.shift()?.();
    } finally {
      this.#isRunning = false;
    }
  }
}

/** Forgets the entries, because the member never starts again. */
const log: Partial<Wal> = {
  location: 'nowhere',
  warning: undefined,
  appendedBytes: 0,
  writeSeconds: new Histogram([]),
  queuedBytes: () => 0,
  measureDisk: () => ({ freeBytes: Infinity, totalBytes: Infinity, segmentBytes: 1 }),
  takeSlowestMs: () => 0,
  append: (_write, durable) => durable(),
};

/** No other member can be reached. */
const network: PeerNetwork = {
  dial: (address) => ({ address, send: () => {}, queuedBytes: () => 0, close: () => {} }),
  accept: () => {},
};

const config = resolveConfig({ name: 'a', heartbeatMs: 10, autoCompactionMode: 'off' });
const identity = { clusterId: '42', memberId: '7', directoryId: 'd', name: 'a' };
const addresses = { peerAddress: '', clientAddress: '' };
const events: MemberEvents = {
  happened: () => {},
  failed: (error) => {
    throw error;
  },
};

function startMember(clock: StoppedClock, build: Build): Member {
  const machine = new Machine([{ ...identity, ...addresses }], build);
  machine.raiseClusterVersion(machine.build.versions.highest);
  const recovered: Recovered = {
    identity,
    // The log never becomes long enough for a snapshot.
    files: { holdsBefore: () => false } as unknown as SnapshotFiles,
    wal: Object.assign(log, { holds: () => false }) as unknown as Wal,
    machine,
    raft: {
      hardState: { term: genesisTerm, vote: '', commit: genesisIndex },
      snapshot: { index: genesisIndex, term: genesisTerm, membership: membershipOf(['7']) },
      entries: [],
    },
    snapshotBytes: 0,
    warnings: [],
  };
  const individual = { ...addresses, seed: 1, incarnation: 1 };
  const options = memberOptions(config, recovered, individual, events);
  const member = new Member(
    { ...options, raft: { ...options.raft, termStepMax: 1 } },
    { clock, network },
    recovered,
  );
  member.start();
  // The leader begins the history of the cluster.
  clock.tick();
  return member;
}
