import type { Alarm } from '@lockstep/client/internal/protocol';
import type { AuthState } from '../../core/auth/auth-state.ts';
import { erasureSince, historyVersion } from '../../core/cluster/cluster-version.ts';
import type { Command } from '../../core/commands/command.ts';
import type { ApplyResult, Machine } from '../../core/state-machine.ts';
import type { MemberOptions } from '../options.ts';
import { RevisionWaits } from '../revision-waits.ts';
import { type CompactionEvents, CompactionProposer } from './compaction-proposer.ts';
import { HashChecks, type HashResult } from './hash-checks.ts';
import { LeaseKeeper } from './lease-keeper.ts';
import { type SpaceEvents, SpaceGuard } from './space-guard.ts';

/** How many compacted events are freed per loop iteration. That takes well under a millisecond. */
const sweptPerIteration = 100;
const watchProgressMs = 10_000;

export interface BackgroundEvents extends CompactionEvents, SpaceEvents {
  /**
   * The highest cluster version that every member supports; undefined until all members have
   * reported theirs.
   */
  highestCommonVersion(): number | undefined;
  /** Called when progress notifications of watches are due. */
  watchProgress(): void;
  compacted(): void;
  /** Called when the state of this member differs from the other members. */
  corrupt(): void;
  fail(error: Error): void;
}

/**
 * Periodic work of a member: expires leases, compacts history, frees memory, enforces the quota and
 * compares state hashes. Every member counts the time, so that a new leader can continue; only the
 * leader proposes commands.
 */
export class BackgroundTasks {
  readonly leases: LeaseKeeper;
  readonly compactions: CompactionProposer;
  /** The callers waiting for the memory below a compacted revision to be freed. */
  readonly sweeps = new RevisionWaits();
  readonly space: SpaceGuard;
  /** Called when roles, users or permissions have changed. */
  readonly authListeners = new Set<() => void>();
  readonly #events: BackgroundEvents;
  readonly #options: MemberOptions;
  readonly #hashes: HashChecks;
  readonly #progressTicks: number;
  /** Types of commands that are proposed but not applied yet; at most one of each. */
  readonly #inProgress = new Set<Command['type']>();
  #tick = 0;
  #isCorrupt = false;
  /**
   * True if this member's hash differed from the majority's in the last conclusive check. It
   * outlasts the alarm, because clearing that doesn't repair the data.
   */
  #hasDiverged = false;
  #alarms: readonly Alarm[];
  #clusterVersion: number;
  #auth: AuthState;
  #compactRevision: number;
  #sweeping = false;

  constructor(options: MemberOptions, events: BackgroundEvents) {
    this.#options = options;
    this.#events = events;
    const { alarms, store, clusterVersion, auth } = events.machine();
    this.#auth = auth.state;
    this.#alarms = alarms.list();
    this.#clusterVersion = clusterVersion;
    this.#compactRevision = store.compactRevision;
    const ticksPerSecond = 1000 / options.tickMs;
    this.leases = new LeaseKeeper(
      (command, done) => events.propose(command, done),
      events.machine().leases,
      ticksPerSecond,
    );
    this.compactions = new CompactionProposer(options, events);
    this.space = new SpaceGuard(options, events, (command) => this.#proposeOnce(command));
    this.#hashes = new HashChecks(
      { memberId: options.memberId, everyTicks: options.hashCheckTicks },
      (command) => this.#proposeOnce(command),
    );
    this.#progressTicks = Math.ceil(watchProgressMs / options.tickMs);
  }

  tick(): void {
    const { alarms, stateBytes } = this.#events.machine();
    const leads = this.#events.leads();
    this.leases.tick(leads);
    this.#hashes.tick(leads);
    this.sweeps.expire(++this.#tick);
    this.space.tick();
    this.#events.disk.tick();
    this.#events.quota.update();
    const reason = this.#events.quota.reasonToStop(stateBytes);
    if (reason !== undefined) return this.#events.fail(new Error(reason));
    this.compactions.tick();
    if (leads) this.space.updateAlarm(alarms.list());
    if (leads) this.#clearAlarmOfRemoved(alarms.list());
    if (leads) this.#raiseClusterVersion();
    if (leads) this.#beginHistory();
    if (this.#tick % this.#progressTicks === 0) this.#events.watchProgress();
  }

  #clearAlarmOfRemoved(alarms: readonly Alarm[]): void {
    const { members } = this.#events.machine();
    const old = alarms.find(
      ({ memberId, byHand }) => !byHand && members.get(memberId) === undefined,
    );
    if (old !== undefined) this.#proposeOnce({ type: 'clearAlarm', ...old });
  }

  #raiseClusterVersion(): void {
    if (this.#events.machine().build.versions.highest <= this.#clusterVersion) return;
    const version = this.#events.highestCommonVersion();
    if (version === undefined || version <= this.#clusterVersion) return;
    this.#proposeOnce({ type: 'raiseClusterVersion', version });
  }

  #beginHistory(): void {
    const { history, clusterVersion } = this.#events.machine();
    if (history.id !== '' || clusterVersion < historyVersion) return;
    this.#proposeOnce({ type: 'beginHistory' });
  }

  /**
   * Proposes a command unless one of the same type is in progress. The next tick repeats a failed
   * proposal.
   */
  #proposeOnce(command: Command): void {
    if (this.#inProgress.has(command.type)) return;
    this.#inProgress.add(command.type);
    this.#events.propose(command, () => this.#inProgress.delete(command.type));
  }

  applied(applied: ApplyResult): void {
    const machine = this.#events.machine();
    if (applied.reply.type === 'hashCheck') this.#hashes.begin(applied.reply.check, machine);
    this.checkAlarms();
    this.#checkVersion();
    this.#checkAuth();
    const { compactRevision } = machine.store;
    if (compactRevision === this.#compactRevision) return;
    this.#compactRevision = compactRevision;
    this.#sweeping = true;
    this.#events.compacted();
  }

  /** True if the other members have found that the state of this one differs. */
  get isCorrupt(): boolean {
    return this.#isCorrupt;
  }

  checkAlarms(): void {
    this.#reportAlarms(this.#events.machine().alarms.list());
    const machine = this.#events.machine();
    const { alarms, hashCheck } = machine;
    const { memberId } = this.#options;
    const isAlarmed = alarms.hasFor(memberId, 'corrupt');
    if (isAlarmed || this.#hasDiverged) {
      this.#hasDiverged =
        hashCheck.isOutvoted(memberId, machine.reporters().length) ?? this.#hasDiverged;
    }
    const corrupt = isAlarmed || this.#hasDiverged;
    if (corrupt && !this.#isCorrupt) this.#events.corrupt();
    this.#isCorrupt = corrupt;
  }

  #checkVersion(): void {
    const { clusterVersion: version } = this.#events.machine();
    if (version === this.#clusterVersion) return;
    this.#events.reports.clusterVersionRaised(version, this.#clusterVersion);
    this.#clusterVersion = version;
  }

  #checkAuth(): void {
    const { state } = this.#events.machine().auth;
    if (state === this.#auth) return;
    this.#auth = state;
    for (const changed of [...this.authListeners]) changed();
  }

  #reportAlarms(alarms: readonly Alarm[]): void {
    const before = this.#alarms;
    // Comparing references is enough, because the alarm table creates a new array for each change.
    if (alarms === before) return;
    this.#alarms = alarms;
    for (const alarm of alarms)
      if (!hasAlarm(before, alarm)) this.#events.reports.alarmRaised(alarm);
    for (const alarm of before)
      if (!hasAlarm(alarms, alarm)) this.#events.reports.alarmCleared(alarm);
  }

  replaceMachine(machine: Machine): void {
    this.#hashes.stop();
    this.#compactRevision = machine.store.compactRevision;
    this.#sweeping = false;
    this.leases.replaceTable(machine.leases);
    this.checkAlarms();
    this.#checkVersion();
    this.#checkAuth();
  }

  /** Does one slice of the long-running work. Returns true if work remains. */
  step(): boolean {
    const { store } = this.#events.machine();
    if (store.hasGarbage) store.sweep(sweptPerIteration);
    this.sweeps.reached(store.sweptRevision);
    if (this.#sweeping && store.sweptRevision >= this.#compactRevision) {
      this.#sweeping = false;
      this.#events.reports.compacted(this.#compactRevision);
    }
    this.space.step();
    const counting = this.leases.step();
    return this.#hashes.step() || counting || store.hasGarbage;
  }

  waitForSweep(revision: number, done: Parameters<RevisionWaits['add']>[0]['done']): void {
    const deadlineTick = this.#tick + this.#options.callTicks;
    this.sweeps.add({ revision, deadlineTick, done });
  }

  /**
   * Hashes the current state in slices. Calls back with undefined if a snapshot replaces the state
   * meanwhile.
   */
  hash(appliedIndex: number, done: (taken: HashResult | undefined) => void): void {
    this.#hashes.hash(appliedIndex, this.#events.machine(), done);
  }

  problems(nameOf: (memberId: string) => string): string[] {
    const { alarms, stateBytes } = this.#events.machine();
    const problems = alarms.list().map(({ alarm, memberId }) => {
      const name = nameOf(memberId);
      if (alarm !== 'corrupt') return `${alarm} alarm on member ${name}`;
      return (
        `${alarm} alarm on member ${name}: its data has diverged from the other members, so it is not ` +
        `serving clients. See its log for the cause. To repair it, run "lockstep member replace ${name}"`
      );
    });
    if (this.#options.archiveRetentionMs > 0 && this.#clusterVersion < erasureSince)
      problems.push(
        `--archive-retention-ms has no effect until the cluster reaches version ${erasureSince}; upgrade all members`,
      );
    const { disk, quota } = this.#events;
    return [
      ...problems,
      ...quota.problems(stateBytes, nameOf),
      ...disk.problems(nameOf),
      ...this.compactions.discards.problems(this.#events.seconds(), nameOf),
    ];
  }

  close(): void {
    this.#hashes.stop();
    this.space.close();
    this.sweeps.failAll('server_stopped');
  }
}

function hasAlarm(alarms: readonly Alarm[], { memberId, alarm }: Alarm): boolean {
  return alarms.some((other) => other.memberId === memberId && other.alarm === alarm);
}
