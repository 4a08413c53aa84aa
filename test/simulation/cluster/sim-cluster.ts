import { assert } from '../../../server/src/core/base/assert.ts';
import { Random } from '../../../server/src/core/base/random.ts';
import { type Build, thisBuild } from '../../../server/src/core/cluster/cluster-version.ts';
import type { MemberRecord } from '../../../server/src/core/cluster/member-table.ts';
import type { MembershipChange } from '../../../server/src/core/raft/membership.ts';
import type { PeerNetwork } from '../../../server/src/io-interfaces.ts';
import { openDirectory, type Recovered } from '../../../server/src/member/bootstrap.ts';
import type { MemberEvent } from '../../../server/src/member/log-events.ts';
import { Member } from '../../../server/src/member/member.ts';
import { clusterIdOf, memberIdOf } from '../../../server/src/member/membership/cluster-identity.ts';
import { tightLimits } from '../../../server/test/support/tight-limits.ts';
import { openFirstDirectory } from '../../../server/testing/old-directory.ts';
import { SimDisk } from '../../../server/testing/sim-disk.ts';
import { SimNetwork } from '../../../server/testing/sim-network.ts';
import { SimClock, SimTime } from '../../../server/testing/sim-time.ts';
import { type Checks, keysPerStep } from '../checks/checks.ts';
import type { Coverage } from '../checks/coverage.ts';
import {
  CrashingDisk,
  CrashPlan,
  crashingNetwork,
  ProcessCrashed,
} from '../faults/crash-points.ts';
import type { SimHost } from './sim-host.ts';

export const { tickMs } = tightLimits;
export const { electionTicks } = tightLimits.raft;
/** Peer connections survive a pause of this length. */
const shortSleepMs = 1_500;

/** The fastest clock of a member, relative to simulated time. */
export const clockRateMax = 1.03;
const hourMs = 3_600_000;
const token = 'simulated';
const oneByOneLimits = {
  ...tightLimits,
  raft: { ...tightLimits.raft, messageBytesMax: 1, inflightMessagesMax: 1 },
};

/**
 * A whole cluster in one process, determined by one seed: production member, core and log, with
 * simulated disks, network and clocks.
 */
export class SimCluster {
  readonly time = new SimTime();
  readonly random: Random;
  readonly network: SimNetwork;
  readonly hosts: SimHost[] = [];
  readonly #seed: number;
  readonly #checks: Checks;
  readonly #coverage: Coverage;
  readonly #clusterId: string;
  readonly #build: Build;
  readonly #slowHosts: boolean;
  readonly #limits: typeof tightLimits | typeof oneByOneLimits;
  readonly #founders: MemberRecord[] = [];
  readonly #trace: (line: string) => void;
  readonly #happened: (host: SimHost, event: MemberEvent) => void;
  #stamped = 0;
  /** The highest term with a leader, and when that leader was elected. */
  #ledSince = { term: 0, at: 0 };
  /** Called when a process has stopped or crashed. */
  onDown: (host: SimHost) => void = () => {};
  /** Returns whether a frame is sent; `again` sends the frame once more. */
  onSend: (from: SimHost, to: string, frame: Uint8Array, again: () => void) => boolean = () => true;
  onStep: () => void = () => {};

  constructor(options: {
    seed: number;
    voters: number;
    joiners: number;
    checks: Checks;
    coverage: Coverage;
    trace: (line: string) => void;
    /** The build of all hosts; it can be changed per host before a start. */
    build?: Build;
    /** Append requests contain one entry at a time. */
    oneByOne?: boolean;
    /**
     * Some hosts are slow, so that other members apply a command while they are still at it. Some
     * have a wrong time of day.
     */
    slowHosts?: boolean;
    happened?: (host: SimHost, event: MemberEvent) => void;
  }) {
    this.#seed = options.seed;
    this.random = new Random(options.seed);
    this.network = new SimNetwork(this.time, new Random(this.random.next()));
    this.#checks = options.checks;
    this.#checks.now = () => this.time.now;
    this.#build = options.build ?? thisBuild;
    this.#limits = options.oneByOne === true ? oneByOneLimits : tightLimits;
    this.#slowHosts = options.slowHosts ?? false;
    this.#coverage = options.coverage;
    this.#trace = options.trace;
    this.#happened = options.happened ?? (() => {});
    const names = 'abcdefghi'.slice(0, options.voters + options.joiners);
    const initial = [...names.slice(0, options.voters)].map((name) => ({
      name,
      address: `${name}:2380`,
    }));
    this.#clusterId = clusterIdOf(initial, token);
    for (const [at, name] of [...names].entries()) {
      const address = `${name}:2380`;
      const memberId = memberIdOf({ name, address }, this.#clusterId);
      const founding = at < options.voters;
      if (founding) this.#founders.push(recordOf({ name, address, memberId }));
      if (founding) this.#checks.reference.members.set(recordOf({ name, address, memberId }));
      this.#addHost(name, founding);
    }
  }

  /** Adds a host that replaces a lost member. */
  addHost(name: string): SimHost {
    return this.#addHost(name, false);
  }

  #addHost(name: string, founding: boolean): SimHost {
    const address = `${name}:2380`;
    const host: SimHost = {
      name,
      address,
      memberId: memberIdOf({ name, address }, this.#clusterId),
      founding,
      build: this.#build,
      disk: this.#newDisk(),
      clock: new SimClock(this.time),
      member: undefined,
      life: 0,
      paused: false,
      pausedAt: 0,
      resumedAt: 0,
      crashPlan: new CrashPlan(() => {}),
      mayFail: [],
      failed: undefined,
      isStarting: false,
      isLost: false,
      hadIndex: 0,
    };
    this.hosts.push(host);
    return host;
  }

  loseDisk(host: SimHost): void {
    host.disk = this.#newDisk();
    this.#checks.forgetTerm(host);
    this.log(`${host.name} has a new, empty disk`);
  }

  /**
   * Called when a host's disk was rolled back, so that it has forgotten its later entries, terms
   * and votes.
   */
  setBack(host: SimHost, hadIndex: number): void {
    host.hadIndex = hadIndex;
    this.#checks.forgetTerm(host);
    this.log(`${host.name} has an older disk: it had entry ${hadIndex}`);
  }

  /** Returns a unique, increasing timestamp, so that the calls of a history are ordered. */
  stamp(): number {
    this.#stamped = Math.max(this.time.now, this.#stamped + 1e-6);
    return this.#stamped;
  }

  /** Every fourth seed has a quota so small that the workload exceeds it. */
  get #quotaBytes(): number {
    return this.#seed % 4 === 3 ? 5 * 1024 : 1024 * 1024;
  }

  #newDisk(): SimDisk {
    return new SimDisk({
      seed: this.random.next(),
      schedule: (delayMs, run) => this.time.after(delayMs, run),
      // A slow disk has more pending writes at a crash.
      latencyMsMax: this.random.pick([1, 3, 20]),
    });
  }

  /** Runs the next event. Returns false if there is none. */
  step(): boolean {
    const more = this.#stepOf();
    this.onStep();
    return more;
  }

  #stepOf(): boolean {
    try {
      return this.time.step();
    } catch (error) {
      // Only the crashed process is affected.
      if (error instanceof ProcessCrashed) return true;
      throw error;
    }
  }

  log(line: string): void {
    this.#trace(`${this.time.now.toFixed(1).padStart(9)} ${line}`);
  }

  host(name: string): SimHost {
    const host = this.hosts.find((one) => one.name === name);
    assert(host !== undefined, `there is no host ${name}`);
    return host;
  }

  /** Starts the process of a host with the data on its disk. */
  start(host: SimHost): void {
    assert(host.member === undefined, `${host.name} is already running`);
    host.life++;
    // All errors that earlier faults could cause are excluded in this life.
    if (host.mayFail.every(({ untilLife }) => untilLife < host.life)) host.failed = undefined;
    host.paused = false;
    host.isStarting = true;
    const { life } = host;
    const rate = this.random.pick([1, 1, 1 / clockRateMax, clockRateMax]);
    const turnMs = this.#slowHosts ? this.random.pick([0, 0, 20]) : 0;
    const wallErrorMs = this.#slowHosts ? this.random.pick([0, 0, -hourMs, hourMs]) : 0;
    const clock = new SimClock(this.time, rate, turnMs, wallErrorMs);
    host.clock = clock;
    host.crashPlan = new CrashPlan((point) => {
      if (host.life !== life) return;
      this.log(`${host.name} crashes ${point}`);
      this.#coverage.reachCut(point);
      this.crash(host);
    });
    const fatal = (error: Error): void => {
      if (host.life !== life) return;
      this.log(`${host.name} stopped by itself: ${error.message}`);
      this.#checks.memberFailed(host, error);
      const { failed } = host;
      host.failed = undefined;
      this.crash(host);
      failed?.();
    };
    const identity = {
      clusterId: this.#clusterId,
      memberId: host.memberId,
      directoryId: `${host.name}${this.random.below(1_000_000)}`,
      name: host.name,
    };
    const options = {
      identity,
      members: this.#founders,
      founding: host.founding,
      build: { ...host.build, keysPerStep },
      segmentBytes: 16 * 1024,
      monotonicMs: () => clock.monotonicMs(),
      walFailed: (error: Error) => host.member?.fail(error),
    };
    const open = life === 1 ? openFirstDirectory : openDirectory;
    open(new CrashingDisk(host.disk, host.crashPlan), options, (error, recovered) => {
      if (host.life !== life) return;
      host.isStarting = false;
      if (recovered === undefined) return fatal(error ?? new Error('recovery returned no state'));
      clock.run(() => this.#run(host, recovered, fatal));
    });
  }

  #run(host: SimHost, recovered: Recovered, fatal: (error: Error) => void): void {
    const { clock } = host;
    for (const warning of recovered.warnings) this.log(`${host.name} warns: ${warning}`);
    if (recovered.warnings.length > 0) this.#coverage.reach('torn log tail cut off');
    const member = new Member(
      {
        name: host.name,
        memberId: host.memberId,
        clusterId: this.#clusterId,
        directoryId: recovered.identity.directoryId,
        initialCluster: this.#founders
          .map(({ name, peerAddress }) => `${name}=${peerAddress}`)
          .join(),
        peerAddress: host.address,
        clientAddress: `${host.name}:2379`,
        seed: this.random.next(),
        incarnation: this.random.next(),
        ...this.#limits,
        quotaBytes: this.#quotaBytes,
        events: {
          happened: (event) => {
            this.log(`${host.name} ${event.sentence}`);
            this.#coverage.reachByEvent(event.name);
            this.#happened(host, event);
            if (event.name === 'became_leader') {
              this.#ledSince = { term: host.member?.raft.term ?? 0, at: this.time.now };
            }
            if (event.name === 'snapshot_installed') {
              this.#checks.installed(host, event.fields);
              host.crashPlan.reach('after a snapshot was installed');
            }
            if (event.name === 'compacted') host.crashPlan.reach('after memory was swept');
          },
          failed: fatal,
          applied: (entry) => {
            const command = this.#checks.applied(host, entry, this.time.now);
            host.crashPlan.reach('after an entry was applied');
            if (command === 'compact' || command === 'archive')
              host.crashPlan.reach('after a compaction was applied');
          },
        },
      },
      { clock, network: this.#networkOf(host, clock) },
      recovered,
    );
    host.member = member;
    this.#checks.started(host, member);
    member.start();
    this.log(`${host.name} started at index ${member.appliedIndex} of ${member.raft.lastIndex}`);
  }

  #networkOf(host: SimHost, clock: SimClock): PeerNetwork {
    const network = this.network.host(host.address, clock);
    return crashingNetwork(network, host.crashPlan, {
      leads: () => host.member?.raft.role === 'leader',
      sent: (frame, to, again) => {
        this.#checks.sent(host, frame);
        return this.onSend(host, to, frame, again);
      },
    });
  }

  /** Crashes a host; unsynced writes may be lost. */
  crash(host: SimHost): void {
    this.#down(host);
    host.disk.crash();
    this.log(`${host.name} crashed`);
  }

  /** Closes the member and stops the process. */
  stop(host: SimHost): void {
    host.member?.close();
    this.#down(host);
    this.log(`${host.name} stopped`);
  }

  #down(host: SimHost): void {
    host.life++;
    host.paused = false;
    host.isStarting = false;
    host.member = undefined;
    host.clock.kill();
    this.network.unplug(host.address);
    this.onDown(host);
  }

  pause(host: SimHost): void {
    host.paused = true;
    host.pausedAt = this.time.now;
    host.clock.pause();
    this.log(`${host.name} paused`);
  }

  resume(host: SimHost): void {
    host.paused = false;
    host.resumedAt = this.time.now;
    if (this.#keptItsLeader(host)) this.#checks.resumed(host, this.time.now + tickMs);
    this.log(`${host.name} resumed`);
    host.clock.resume();
  }

  /**
   * Returns whether a resumed host must still follow its leader: the pause was shorter than a
   * connection timeout, and neither the network, the leader nor the term changed shortly before.
   */
  #keptItsLeader(host: SimHost): boolean {
    const { leader, network, time } = this;
    const slept = time.now - host.pausedAt;
    const member = leader?.member;
    return (
      slept < shortSleepMs &&
      network.calmSince < host.pausedAt - shortSleepMs &&
      network.faults.lossOneIn === 0 &&
      network.faults.breakOneIn === 0 &&
      member !== undefined &&
      leader !== host &&
      host.member?.raft.leader === leader?.memberId &&
      host.member?.raft.term === member.raft.term &&
      this.#ledSince.at < host.pausedAt - shortSleepMs &&
      (leader?.resumedAt ?? 0) < host.pausedAt - shortSleepMs &&
      this.#ledSince.term === member.raft.term
    );
  }

  get running(): SimHost[] {
    return this.hosts.filter(({ member, paused }) => member?.running === true && !paused);
  }

  /**
   * The leader with the highest term, because a partitioned leader may remain in the leader role.
   */
  get leader(): SimHost | undefined {
    return this.running
      .filter(({ member }) => member?.raft.role === 'leader')
      .sort((left, right) => (right.member?.raft.term ?? 0) - (left.member?.raft.term ?? 0))[0];
  }

  /** Proposes a membership change to the leader. Returns the reason for a refusal. */
  change(changes: MembershipChange['changes'], added?: SimHost): string | undefined {
    const { leader } = this;
    if (leader?.member === undefined) return 'there is no leader';
    const context = added === undefined ? '' : JSON.stringify(recordOf(added));
    const refused = leader.member.changeMembership({ changes, transition: 'auto', context });
    const words = changes.map(({ action, member }) => `${action} ${this.#nameOf(member)}`).join();
    this.log(
      `${leader.name} got a membership change: ${words}${refused === undefined ? '' : `; refused: ${refused}`}`,
    );
    return refused;
  }

  #nameOf(memberId: string): string {
    return this.hosts.find((host) => host.memberId === memberId)?.name ?? memberId;
  }
}

function recordOf(host: { name: string; address: string; memberId: string }): MemberRecord {
  return {
    memberId: host.memberId,
    name: host.name,
    peerAddress: host.address,
    clientAddress: '',
    directoryId: '',
  };
}
