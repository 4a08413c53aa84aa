import assert from 'node:assert/strict';
import type { ByteString } from '@lockstep/client/protocol';
import { type Build, thisBuild } from '../../../server/src/core/cluster/cluster-version.ts';
import type { Command } from '../../../server/src/core/commands/command.ts';
import { raisedVersion, versionOf } from '../../../server/src/core/commands/command-codec.ts';
import type { Entry } from '../../../server/src/core/raft/types.ts';
import { Machine } from '../../../server/src/core/state-machine.ts';
import type { MemberEventName } from '../../../server/src/member/log-events.ts';
import type { Outcome } from '../../../server/src/member/proposals.ts';
import { Checks } from '../checks/checks.ts';
import { Coverage } from '../checks/coverage.ts';
import { SimCluster } from './sim-cluster.ts';
import type { SimHost } from './sim-host.ts';

export const longTtl = 1_000;
export const older: Build = { ...thisBuild, versions: { lowest: 1, highest: 1 } };
/** Adds version 2 with leases longer than {@link longTtl}. */
export const newer: Build = {
  ...thisBuild,
  versions: { lowest: 1, highest: 2 },
  firstVersionOf: (command) =>
    command.type === 'leaseGrant' && command.ttl > longTtl ? 2 : older.firstVersionOf(command),
};
/** Drops support for version 1. */
export const newest: Build = { ...newer, versions: { lowest: 2, highest: 3 } };
export const longLease = (id: string): Command => ({ type: 'leaseGrant', id, ttl: longTtl + 1 });

/** {@link Checks} with a reference of the newer build. */
export class NewerChecks extends Checks {
  override readonly reference = new Machine([], newer);
}

/** Also checks that members read only entries of versions that they support. */
export class VersionChecks extends NewerChecks {
  readonly failures = new Map<SimHost, Error>();
  /** The versions to which the cluster was raised, by log index. */
  readonly raises = new Map<number, number>();
  /** Versions of applied entries, in the order of their first use. */
  readonly meanings = new Set<number>();

  override applied(host: SimHost, entry: Entry, now: number): Command['type'] | undefined {
    const type = super.applied(host, entry, now);
    if (entry.kind !== 'command' || entry.payload.length === 0) return type;
    const version = versionOf(entry.payload);
    this.meanings.add(version);
    const { build, clusterVersion = 0 } = host.member?.machine ?? {};
    assert.ok(
      version <= (build?.versions.highest ?? 0),
      `${host.name} read unsupported version ${version}`,
    );
    assert.ok(
      version <= clusterVersion,
      `${host.name} read version ${version} before the cluster version was raised`,
    );
    const raised = raisedVersion(entry.payload);
    if (raised !== undefined) this.raises.set(entry.index, raised);
    return type;
  }

  override memberFailed(host: SimHost, error: Error): void {
    this.failures.set(host, error);
  }
}

/** Three simulated members under load, whose builds may differ. */
export class Stage {
  readonly cluster: SimCluster;
  readonly checks: VersionChecks;
  readonly events: { host: string; name: MemberEventName; at: number }[] = [];
  /**
   * Acknowledged puts, and how many of them were sent to a member of another build than the
   * leader's.
   */
  readonly acknowledged = new Map<string, string>();
  readonly across = { 'old leads': 0, 'new leads': 0 };
  #puts = 0;

  constructor(options: { joiners?: number; build?: Build; seed?: number } = {}) {
    const { joiners = 0, build = older, seed = 5 } = options;
    const coverage = new Coverage();
    this.checks = new VersionChecks(coverage);
    this.cluster = new SimCluster({
      seed,
      voters: 3,
      joiners,
      build,
      checks: this.checks,
      coverage,
      trace: () => {},
      happened: ({ name: host }, { name }) => {
        this.events.push({ host, name, at: this.cluster.time.now });
      },
    });
    this.cluster.network.faults.delayMsMax = 20;
    for (const host of this.cluster.hosts) if (host.founding) this.cluster.start(host);
    this.pass(5_000);
  }

  pass(ms: number): void {
    for (let left = ms; left > 0; left -= 100) {
      this.cluster.time.advance(100);
      this.checks.check(this.cluster.hosts);
    }
    this.checks.compareStates(this.cluster.hosts);
  }

  /** Advances the clock with a put of half a kilobyte every 20 ms, to each member in turn. */
  work(ms: number): void {
    for (let left = ms; left > 0; left -= 20) {
      const { running } = this.cluster;
      const host = running[this.#puts % running.length];
      if (host !== undefined) this.#put(host);
      this.cluster.time.advance(20);
    }
    this.pass(100);
  }

  #put(host: SimHost): void {
    const key = `k${this.#puts % 7}`;
    const value = `${this.#puts++}`.padEnd(500, '.');
    const flags = { prevKv: false, ignoreValue: false, ignoreLease: false };
    const command = { key: key as ByteString, value: value as ByteString, lease: '0', ...flags };
    host.member?.propose({ type: 'put', ...command }, (outcome) => {
      if (!outcome.ok || outcome.reply.type !== 'put') return;
      this.acknowledged.set(value, key);
      const { leader } = this.cluster;
      if (leader === undefined || leader.build === host.build) return;
      this.across[leader.build === older ? 'old leads' : 'new leads']++;
    });
  }

  propose(command: Command, host = this.leader): Outcome {
    let answer: Outcome | undefined;
    host.member?.propose(command, (outcome) => {
      answer = outcome;
    });
    this.pass(1_000);
    assert.ok(answer !== undefined, 'the proposal must have an outcome');
    return answer;
  }

  get leader(): SimHost {
    assert.ok(this.cluster.leader !== undefined, 'there is no leader');
    return this.cluster.leader;
  }

  get followers(): [SimHost, SimHost] {
    const { leader } = this;
    return this.cluster.hosts.filter((host) => host.founding && host !== leader) as [
      SimHost,
      SimHost,
    ];
  }

  restart(host: SimHost, build: Build, end: 'stop' | 'crash' = 'stop'): void {
    if (end === 'stop') this.cluster.stop(host);
    else this.cluster.crash(host);
    host.build = build;
    this.cluster.start(host);
  }

  /** Like {@link restart}, and waits until the leader is connected to the new process. */
  restartLinked(host: SimHost, build: Build): void {
    const isLinked = () => this.leader.member?.links.peer(host.memberId)?.isUp === true;
    this.restart(host, build);
    while (isLinked()) assert.ok(this.cluster.time.step(), 'the old connection must close');
    while (!isLinked()) assert.ok(this.cluster.time.step(), 'a new connection must open');
  }

  /** Like {@link restart}, but after so many writes that the host needs a snapshot. */
  restartWithSnapshot(host: SimHost, build: Build): void {
    const installed = () => this.count('snapshot_installed', host);
    const before = installed();
    this.cluster.crash(host);
    this.work(1_500);
    host.build = build;
    this.cluster.start(host);
    this.work(2_000);
    assert.ok(installed() > before, `${host.name} must install a snapshot`);
  }

  lead(host: SimHost): void {
    this.leader.member?.moveLeader(host.memberId, () => {});
    this.pass(1_000);
    assert.equal(this.leader, host);
  }

  count(name: MemberEventName, of?: SimHost): number {
    const counted = this.events.filter((one) => one.name === name);
    return counted.filter(({ host }) => of === undefined || host === of.name).length;
  }

  get versions(): (number | undefined)[] {
    return this.cluster.hosts.map(({ member }) => member?.machine.clusterVersion);
  }

  failureOf(host: SimHost): string {
    const failure = this.checks.failures.get(host);
    assert.equal(failure?.name, 'ClusterVersionError', `${host.name}: ${failure?.stack}`);
    this.checks.failures.delete(host);
    return failure?.message ?? '';
  }

  get #isEven(): boolean {
    return new Set(this.cluster.running.map(({ member }) => member?.appliedIndex)).size === 1;
  }

  /** Checks that no member has stopped, all states agree and no acknowledged put is lost. */
  close(): void {
    this.pass(3_000);
    assert.deepEqual([...this.checks.failures.values()], []);
    const written = new Set(this.checks.history.map(({ value }) => value as string));
    for (const value of this.acknowledged.keys()) assert.ok(written.has(value), 'a put was lost');
    assert.ok(this.acknowledged.size > 0);
    assert.equal(this.count('hash_mismatch'), 0);
    // Members continue to compare states, so the last entry may still be pending.
    for (let left = 50; left > 0 && !this.#isEven; left--) this.pass(100);
    assert.ok(this.#isEven, 'a member is behind');
  }
}
