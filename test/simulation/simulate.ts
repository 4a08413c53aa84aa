import { assert } from '../../server/src/core/base/assert.ts';
import { isTombstone } from '../../server/src/core/model.ts';
import type { Machine } from '../../server/src/core/state-machine.ts';
import { checkHistory } from '../support/checkers/check-history.ts';
import { History } from '../support/checkers/history.ts';
import type { LinearizabilityReport } from '../support/checkers/linearizability.ts';
import { countFrom } from '../support/old-counters.ts';
import { AppliedCommands } from './checks/applied-commands.ts';
import { Checks } from './checks/checks.ts';
import { Coverage } from './checks/coverage.ts';
import { Workload } from './clients/workload.ts';
import { SimCluster } from './cluster/sim-cluster.ts';
import { FaultInjector } from './faults/fault-injector.ts';
import { adaptiveFaultOf, type SimPlan } from './plan.ts';

export interface SimResult {
  readonly seed: number;
  readonly coverage: Coverage;
  readonly acknowledged: number;
  readonly events: number;
}

export interface SimListeners {
  readonly trace?: (line: string) => void;
  /** Records the calls of clients and the events of watchers, even if the run fails. */
  readonly history?: History;
}

/** The time to recover from all faults, in simulated milliseconds. */
const recoveryMs = 15_000;
/** Enough for every watcher to catch up. */
const quietMs = 8_000;
const settleMs = 3_000;
/** Longer than the election timeout, but too short for a link to time out. */
const briefPauseMs = 1_200;
const settleStepMs = 20;
const eventsMax = 2_000_000;

/**
 * Runs a simulation from one seed. During the fault phase every step is checked for safety;
 * afterwards the cluster must make progress, and all members must reach the same state in time.
 * @throws Error that names the violated rule.
 */
export function simulate(plan: SimPlan, listeners: SimListeners = {}): SimResult {
  using _ = countFrom(plan.counterStart);
  const { seed, faultPhaseMs, clients } = plan;
  const { trace = () => {}, history = new History() } = listeners;
  const coverage = new Coverage();
  const checks = new Checks(coverage);
  history.firstRevision = checks.reference.store.revision;
  const voters = [3, 3, 3, 5, 1][seed % 5] as number;
  const oneByOne = adaptiveFaultOf(seed) === 'old term';
  const options = { seed, voters, joiners: 1, checks, coverage, trace, oneByOne, slowHosts: true };
  const cluster = new SimCluster(options);
  const { random } = cluster;
  const workload = new Workload(cluster, { random, coverage, history });
  const faults = new FaultInjector({ cluster, random, coverage }, plan, (host) =>
    workload.probe(host),
  );
  const follow = new AppliedCommands(workload, coverage, checks.reference);
  checks.onApplied = (applied, command, now) => follow.applied(applied, command, now);
  for (const host of cluster.hosts) if (host.founding) cluster.start(host);
  workload.start({ clients, watchers: 4 });
  cluster.time.after(1_500, () => faults.start());
  let events = run(cluster, checks, faultPhaseMs);
  faults.heal();
  cluster.log('healed');
  const writes = (): number => workload.writes + workload.once.writes;
  const before = writes();
  events += run(cluster, checks, recoveryMs);
  assert(writes() > before, 'liveness: no write was accepted after all faults ended');
  workload.active = false;
  workload.finishWatches();
  events += run(cluster, checks, quietMs);
  // Members continue to compare states and to compact, so the last entry may still be pending.
  const isQuiet = (): boolean =>
    agreed(cluster) && workload.watchers.every((watcher) => watcher.hasAll(checks.history));
  for (let left = settleMs; !isQuiet() && left > 0; left -= settleStepMs) {
    events += run(cluster, checks, settleStepMs);
  }
  for (const watcher of workload.watchers) {
    assert(
      watcher.hasAll(checks.history),
      `liveness: watcher ${watcher.name} did not get the events from revision ${watcher.next}`,
    );
  }
  coverage.reach('frame lost', cluster.network.lost);
  checkMembers(cluster, checks);
  events += readAll(cluster, checks, workload);
  history.close();
  const { machine } = cluster.leader?.member ?? {};
  assert(machine !== undefined, 'liveness: the leader was lost without faults');
  workload.once.checkEnd(checks.history);
  workload.leases.checkEnd(machine);
  checkMachine(machine, coverage);
  const report = checkHistory(history, machine.store.compactRevision);
  checkOrder(report, checks);
  if (report.unknownWrites > 0) coverage.reach('unacknowledged write took effect');
  coverage.reach('operation checked against the order of writes', report.checked);
  coverage.reach('watch event checked against the order of writes', report.watchEvents);
  events += pauseFollower(cluster, checks);
  return { seed, coverage, acknowledged: workload.writes, events };
}

/**
 * A briefly paused follower must not campaign. The fault phase is rarely calm enough for that check
 * to apply.
 */
function pauseFollower(cluster: SimCluster, checks: Checks): number {
  const { leader, running } = cluster;
  const voters = leader?.member?.raft.membership.voters ?? [];
  const follower = running.find((host) => host !== leader && voters.includes(host.memberId));
  // Without a third voter, the leader would lose its quorum.
  if (follower === undefined || voters.length < 3) return 0;
  cluster.pause(follower);
  const events = run(cluster, checks, briefPauseMs);
  cluster.resume(follower);
  return events + run(cluster, checks, settleStepMs);
}

/** Reads all keys from every member. */
function readAll(cluster: SimCluster, checks: Checks, workload: Workload): number {
  let isDone = false;
  let events = 0;
  const progress = cluster.leader?.member?.raft.progress;
  // A running process may still be joining or already be removed.
  const members = cluster.running.filter(({ memberId }) => progress?.has(memberId) === true);
  workload.readAll(members, () => {
    isDone = true;
  });
  for (let left = settleMs; !isDone && left > 0; left -= settleStepMs) {
    events += run(cluster, checks, settleStepMs);
  }
  assert(isDone, 'liveness: a member does not answer without faults');
  return events;
}

function run(cluster: SimCluster, checks: Checks, ms: number): number {
  const until = cluster.time.now + ms;
  let events = 0;
  while (cluster.time.now < until) {
    assert(cluster.step(), 'the simulation has no more events');
    assert(++events < eventsMax, 'the simulation does not end');
    checks.check(cluster.hosts);
    if (events % 4_000 === 0) checks.compareStates(cluster.hosts);
  }
  return events;
}

function agreed({ leader, hosts }: SimCluster): boolean {
  const target = leader?.member;
  return hosts.every(
    ({ member, memberId }) =>
      member === undefined ||
      target?.raft.progress?.has(memberId) !== true ||
      member.appliedIndex === target.appliedIndex,
  );
}

function checkMembers(cluster: SimCluster, checks: Checks): void {
  const members = cluster.hosts.flatMap((host) => (host.member === undefined ? [] : [host]));
  const { leader } = cluster;
  assert(leader?.member !== undefined, 'liveness: there is no leader at the end');
  const { raft } = leader.member;
  for (const { name, memberId, member } of members) {
    if (!raft.progress?.has(memberId)) continue;
    assert(
      member?.appliedIndex === leader.member.appliedIndex,
      `liveness: ${name} is at index ${member?.appliedIndex}, the leader at ${leader.member.appliedIndex}`,
    );
  }
  for (const { name, memberId, member, isLost } of cluster.hosts) {
    const isMember = raft.progress?.has(memberId) === true;
    assert(!isMember || member !== undefined, `liveness: ${name} is a member but not running`);
    assert(!isMember || !isLost, `liveness: ${name} lost its disk but is still a member`);
  }
  checks.compareStates(members);
}

function checkMachine(machine: Machine, coverage: Coverage): void {
  const corrupt = machine.alarms.list().filter(({ alarm }) => alarm === 'corrupt');
  assert(corrupt.length === 0, `false alarms about different states: ${corrupt.length}`);
  const { compactRevision, sweptRevision } = machine.store;
  assert(
    sweptRevision === compactRevision,
    `the store was compacted at revision ${compactRevision} but swept only up to ${sweptRevision}`,
  );
  if (sweptRevision > 0) coverage.reach('memory swept');
}

/**
 * Checks that the order of writes derived from the client history equals the order of applied
 * entries.
 */
function checkOrder({ model, guessed }: LinearizabilityReport, { history }: Checks): void {
  for (const kv of history) {
    const { modRevision: revision, key } = kv;
    if (revision > model.revision) return;
    if (guessed.has(revision)) continue;
    const own = model.events(revision).find(({ pair }) => pair.key === key);
    const type = isTombstone(kv) ? 'delete' : 'put';
    assert(
      own?.type === type && own.pair.value === kv.value,
      `the ${type} of ${key} was applied at ${revision}, clients saw ${JSON.stringify(own)}`,
    );
  }
}
