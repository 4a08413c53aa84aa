/** Members report each event once, with its name and fields, and no others. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import { thisBuild } from '../../../server/src/core/cluster/cluster-version.ts';
import type { Command } from '../../../server/src/core/commands/command.ts';
import {
  type MemberEvent,
  type MemberEventName,
  memberEventKinds,
} from '../../../server/src/member/log-events.ts';
import type { Member } from '../../../server/src/member/member.ts';
import { MemberStore } from '../../../server/src/member/store.ts';
import { write } from '../../../server/test/support/store-requests.ts';
import { Checks } from '../checks/checks.ts';
import { Coverage } from '../checks/coverage.ts';
import { SimCluster } from '../cluster/sim-cluster.ts';
import type { SimHost } from '../cluster/sim-host.ts';
import { NewerChecks, newer, older } from '../cluster/upgrade-stage.ts';

interface HostEvent extends MemberEvent {
  readonly host: string;
}

const covered = new Set<MemberEventName>();

class Stage {
  readonly cluster: SimCluster;
  readonly checks: Checks;
  #events: HostEvent[] = [];

  constructor(seed = 5, build = thisBuild) {
    const coverage = new Coverage();
    this.checks = build === thisBuild ? new Checks(coverage) : new NewerChecks(coverage);
    this.cluster = new SimCluster({
      seed,
      voters: 3,
      joiners: 0,
      build,
      checks: this.checks,
      coverage,
      trace: () => {},
      happened: (host, event) => {
        covered.add(event.name);
        this.#events.push({ host: host.name, ...event });
      },
    });
    for (const host of this.cluster.hosts) this.cluster.start(host);
  }

  pass(ms: number): void {
    this.cluster.time.advance(ms);
  }

  takeEvents(): HostEvent[] {
    return this.#events.splice(0);
  }

  /** Returns the fields of the only event with this name and host, and discards all events. */
  only(name: MemberEventName, host: SimHost): MemberEvent['fields'] {
    const all = this.takeEvents();
    const found = all.filter((one) => one.name === name && one.host === host.name);
    assert.equal(found.length, 1, `${name} of ${host.name}: ${JSON.stringify(all, null, 1)}`);
    return found[0]?.fields ?? {};
  }

  get leader(): SimHost {
    assert.ok(this.cluster.leader !== undefined, 'there is no leader');
    return this.cluster.leader;
  }

  get follower(): SimHost {
    const found = this.cluster.hosts.find((host) => host !== this.leader);
    assert.ok(found !== undefined);
    return found;
  }

  propose(command: Command, host = this.leader): void {
    host.member?.propose(command, () => {});
  }

  put(key: string, length: number, host = this.leader): void {
    const value = 'x'.repeat(length) as ByteString;
    const flags = { prevKv: false, ignoreValue: false, ignoreLease: false };
    this.propose({ type: 'put', key: key as ByteString, value, lease: '0', ...flags }, host);
  }

  revisionOf({ member }: SimHost): number {
    return member?.machine.store.revision ?? 0;
  }
}

function names(events: readonly HostEvent[], host: SimHost): MemberEventName[] {
  return events.filter((one) => one.host === host.name).map(({ name }) => name);
}

function settledStage(seed = 5, build = thisBuild): Stage {
  const stage = new Stage(seed, build);
  stage.pass(5_000);
  stage.takeEvents();
  return stage;
}

test('members of a new cluster join, connect and report the leader', () => {
  const stage = new Stage();
  stage.pass(5_000);
  const events = stage.takeEvents();
  const { leader } = stage;
  const term = leader.member?.raft.term ?? 0;
  for (const host of stage.cluster.hosts) {
    const others = stage.cluster.hosts.filter((one) => one !== host);
    const own = events.filter((one) => one.host === host.name);
    const linked = own.filter(({ name }) => name === 'peer_up').map(({ fields }) => fields.peer);
    assert.deepEqual(linked.sort(), others.map(({ name }) => name).sort());
    assert.equal(own.filter(({ name }) => name === 'joined').length, 1);
    const led = own.filter(({ name }) => /leader|stepped/.test(name));
    const { memberId: leaderId, name } = leader;
    if (host === leader)
      assert.deepEqual(
        led.map((one) => one.fields),
        [{ term }],
      );
    else
      assert.deepEqual(
        led.map((one) => one.fields),
        [{ leader: name, leaderId, term }],
      );
    assert.equal(led[0]?.name, host === leader ? 'became_leader' : 'leader_elected');
    assert.equal(own.filter((one) => one.name === 'cluster_version_raised').length, 1);
    assert.equal(own.length, 5, 'there must be no other event');
  }
});

test('a working cluster reports no events', () => {
  const stage = settledStage();
  for (let at = 0; at < 5; at++) {
    stage.put(`k${at}`, 10);
    stage.pass(50);
  }
  assert.deepEqual(stage.takeEvents(), []);
});

test('a partitioned leader steps down, the others elect a new one, and its proposal is made again', () => {
  const stage = settledStage();
  const old = stage.leader;
  const term = old.member?.raft.term ?? 0;
  const others = stage.cluster.hosts.filter((host) => host !== old);
  for (const { address } of others) {
    stage.cluster.network.cut(old.address, address);
    stage.cluster.network.cut(address, old.address);
  }
  stage.put('lost', 1, old);
  stage.pass(3_500);
  const apart = stage.takeEvents();
  assert.deepEqual(
    apart.filter(({ host, name }) => host === old.name && name === 'stepped_down').length,
    1,
  );
  for (const host of others) {
    assert.ok(
      names(apart, host).includes('leader_lost'),
      `${host.name} did not report leader_lost`,
    );
  }
  const lost = apart.find(({ name }) => name === 'leader_lost');
  assert.equal(lost?.fields.leader, old.name);
  const next = apart.filter(({ name }) => name === 'became_leader');
  assert.equal(next.length, 1);
  assert.ok(Number(next[0]?.fields.term) > term);
  stage.cluster.network.heal();
  stage.pass(1_400);
  // The put, and possibly a hash check.
  assert.ok(Number(stage.only('proposed_again', old).count) >= 1);
});

test('a crashed member is reported as peer_down, and as peer_up when it returns', () => {
  const stage = settledStage();
  const { leader, follower } = stage;
  stage.cluster.crash(follower);
  stage.pass(500);
  const { address, memberId: peerId, name: peer } = follower;
  const { reason, ...fields } = stage.only('peer_down', leader);
  assert.deepEqual(fields, { peer, peerId, address });
  assert.match(String(reason), /connection/);
  stage.cluster.start(follower);
  stage.pass(3_000);
  assert.deepEqual(stage.only('peer_up', leader), { peer, peerId, address });
});

test('the first member of a new cluster reports the missing ones after seconds, and then once a minute', () => {
  const stage = new Stage();
  const [first, ...others] = stage.cluster.hosts as [SimHost, SimHost, SimHost];
  for (const host of others) stage.cluster.crash(host);
  stage.pass(130_000);
  const events = stage.takeEvents();
  const missing = events.filter(({ name }) => name === 'no_leader');
  assert.equal(missing.length, 3);
  for (const { fields } of missing) {
    for (const { name, address } of others) {
      assert.match(
        String(fields.reason),
        new RegExp(`not connected to ${name} at ${address}: [^;]+;`),
      );
    }
    assert.match(String(fields.reason), /1 of 3 voters are connected; this member has no data/);
  }
  const seconds = missing.map(({ fields }) => Number(fields.seconds));
  assert.deepEqual(
    seconds.map((value) => value - (seconds[0] ?? 0)),
    [0, 60, 120],
  );
  assert.deepEqual(
    events.filter(({ name }) => name === 'peer_unreachable').map(({ fields }) => fields.peer),
    others.map(({ name }) => name),
  );
  assert.deepEqual(new Set(names(events, first)), new Set(['no_leader', 'peer_unreachable']));
});

test('a leader that loses the majority reports it', () => {
  const stage = settledStage();
  const { leader } = stage;
  for (const host of stage.cluster.hosts) if (host !== leader) stage.cluster.crash(host);
  stage.pass(10_000);
  const { reason } = stage.only('no_leader', leader);
  assert.match(String(reason), /1 of 3 voters are connected; electing a leader requires 2$/);
});

test('a stopping member reports no events about its peers', () => {
  const stage = settledStage();
  const { follower } = stage;
  follower.member?.close();
  stage.pass(200);
  assert.deepEqual(names(stage.takeEvents(), follower), []);
});

test('a snapshot is reported when it is saved, sent and installed', () => {
  const stage = settledStage();
  const { leader, follower } = stage;
  stage.cluster.crash(follower);
  stage.pass(100);
  for (let at = 0; at < 40; at++) {
    stage.put(`k${at % 4}`, 500);
    stage.pass(20);
  }
  const saved = stage
    .takeEvents()
    .find(({ name, host }) => name === 'snapshot_saved' && host === leader.name);
  assert.deepEqual(Object.keys(saved?.fields ?? {}), ['index', 'term', 'bytes', 'ms']);
  assert.ok(Number(saved?.fields.bytes) > 500);
  stage.cluster.start(follower);
  stage.pass(3_000);
  const events = stage.takeEvents();
  const sent = events.filter(({ name }) => name === 'snapshot_sent');
  const installed = events.filter(({ name }) => name === 'snapshot_installed');
  assert.deepEqual([sent.length, installed.length], [1, 1]);
  const { index } = installed[0]?.fields ?? {};
  assert.deepEqual(sent[0]?.fields, { to: follower.name, toId: follower.memberId, index });
  assert.equal(installed[0]?.host, follower.name);
});

test('the leader reports a member that falls behind again during its snapshot', () => {
  const stage = settledStage();
  const { leader, follower } = stage;
  const write = (count) => {
    for (let at = 0; at < count; at++) {
      stage.put(`k${at % 4}`, 500);
      stage.pass(20);
    }
  };
  stage.cluster.crash(follower);
  write(40);
  stage.cluster.network.throttle(follower.address, 10_000);
  stage.cluster.start(follower);
  // Leave no memory for the entries that follow the snapshot.
  leader.member.options.stateBytesMax = 0;
  write(100);
  const { bytes, ...member } = stage.only('catch_up_restarted', leader);
  assert.deepEqual(member, { of: follower.name, ofId: follower.memberId });
  assert.ok(bytes > leader.member.options.retention.bytes);
});

test('a backup that is canceled for lack of memory is reported', () => {
  const stage = settledStage();
  const { leader } = stage;
  stage.put('k', 1_000);
  stage.pass(500);
  const revision = stage.revisionOf(leader);
  leader.member.options.stateBytesMax = leader.member.machine.stateBytes;
  leader.member.backups.begin({ revision, term: leader.member.raft.term });
  stage.put('k', 1_000);
  stage.propose({ type: 'compact', revision: revision + 1 });
  stage.pass(500);
  const { bytes, ...backup } = stage.only('backup_canceled', leader);
  assert.deepEqual(backup, { revision });
  assert.ok(bytes >= 1_000);
});

test('a compaction is reported after sweeping', () => {
  const stage = settledStage();
  for (let at = 0; at < 5; at++) stage.put('k', 1);
  stage.pass(500);
  stage.takeEvents();
  const revision = stage.revisionOf(stage.leader);
  stage.propose({ type: 'compact', revision });
  stage.pass(500);
  assert.deepEqual(stage.only('compacted', stage.follower), { revision });
});

test('a store over its quota raises the nospace alarm, and free space clears the alarm', () => {
  const smallQuotaSeed = 7;
  const stage = settledStage(smallQuotaSeed);
  for (let at = 0; at < 6; at++) stage.put(`k${at}`, 1_000);
  stage.pass(1_000);
  const { memberId: ofId, name: of } = stage.leader;
  const alarm = 'nospace';
  assert.deepEqual(stage.only('alarm_raised', stage.follower), { alarm, of, ofId });
  stage.propose({
    type: 'deleteRange',
    key: 'k' as ByteString,
    rangeEnd: 'l' as ByteString,
    prevKv: false,
  });
  stage.pass(500);
  stage.propose({ type: 'compact', revision: stage.revisionOf(stage.leader) });
  stage.pass(1_000);
  assert.deepEqual(stage.only('alarm_cleared', stage.follower), { alarm, of, ofId });
});

test('history is compacted before it fills the quota', () => {
  const smallQuotaSeed = 7;
  const stage = settledStage(smallQuotaSeed);
  for (let at = 0; at < 3; at++) stage.put(`k${at}`, 1_000);
  for (let at = 0; at < 20; at++) {
    stage.put('k', 1);
    stage.pass(500);
  }
  const events = stage.takeEvents();
  const alarms = events.filter(({ name }) => name === 'alarm_raised');
  assert.deepEqual(alarms, []);
  const discard = events.find(({ name }) => name === 'history_discarded');
  assert.equal(discard?.fields.lacking, 'quota');
});

test('leases count towards the quota', () => {
  const smallQuotaSeed = 7;
  const stage = settledStage(smallQuotaSeed);
  for (let at = 1; at <= 20; at++) stage.propose({ type: 'leaseGrant', id: `${at}`, ttl: 1_000 });
  stage.pass(1_000);
  const { memberId: ofId, name: of } = stage.leader;
  const alarm = 'nospace';
  assert.deepEqual(stage.only('alarm_raised', stage.follower), { alarm, of, ofId });
  for (let at = 1; at <= 20; at++) stage.propose({ type: 'leaseRevoke', id: `${at}` });
  stage.pass(1_000);
  assert.deepEqual(stage.only('alarm_cleared', stage.follower), { alarm, of, ofId });
});

test('a member with different state is reported as hash_mismatch', () => {
  const stage = settledStage();
  const { leader, follower } = stage;
  const key = 'planted' as ByteString;
  const { store } = (follower.member as Member).machine;
  write(store, (txn) => txn.put({ key, value: key, lease: '0' }));
  stage.pass(8_000);
  const fields = { alarm: 'corrupt', of: follower.name, ofId: follower.memberId };
  assert.deepEqual(stage.only('hash_mismatch', leader), fields);
});

test('a slow disk is reported once, not for every write', () => {
  const stage = settledStage();
  const { follower } = stage;
  follower.disk.latencyMsMax = 4_000;
  for (let at = 0; at < 8; at++) {
    stage.put('k', 1);
    stage.pass(1_000);
  }
  const { ms } = stage.only('slow_disk', follower);
  assert.ok(Number(ms) >= 500, `${ms}`);
});

test('a stalled disk and its recovery are each reported once', () => {
  const stage = settledStage();
  const { follower } = stage;
  follower.disk.extraLatencyMs = 4_000;
  stage.put('k', 1);
  stage.pass(3_000);
  assert.deepEqual(stage.only('unhealthy', follower), { reason: 'disk_stalled' });
  follower.disk.extraLatencyMs = 0;
  stage.pass(3_000);
  assert.deepEqual(stage.only('healthy', follower), {});
});

test('an erasure that runs out of disk space is reported once', () => {
  const stage = settledStage();
  const { follower } = stage;
  follower.disk.capacityBytes = follower.disk.usedBytes();
  stage.propose({ type: 'erase', key: 'k' as ByteString, rangeEnd: '' as ByteString });
  stage.pass(5_000);
  const { bytes } = stage.only('erasure_postponed', follower);
  assert.ok(Number(bytes) > 0, `${bytes}`);
});

test('a new cluster version is reported after all members were upgraded', () => {
  const stage = settledStage(5, older);
  for (const host of stage.cluster.hosts) {
    stage.cluster.stop(host);
    host.build = newer;
    stage.cluster.start(host);
  }
  stage.pass(5_000);
  const fields = { version: 2, before: 1 };
  assert.deepEqual(stage.only('cluster_version_raised', stage.follower), fields);
});

test('all members report a membership change', () => {
  const stage = settledStage();
  const { leader, follower } = stage;
  const [other] = stage.cluster.hosts.filter((host) => host !== leader && host !== follower);
  const away = [{ action: 'addLearner', member: follower.memberId }] as const;
  assert.equal(stage.cluster.change(away), undefined);
  stage.pass(1_000);
  const voters = [leader, other]
    .sort((left, right) => ((left?.memberId ?? '') < (right?.memberId ?? '') ? -1 : 1))
    .map((host) => host?.name)
    .join(', ');
  const fields = { voters, learners: follower.name };
  assert.deepEqual(stage.only('members_changed', follower), fields);
});

test('the leader reports a member whose disk was rolled back', () => {
  const stage = settledStage();
  const { leader, follower } = stage;
  const earlier = follower.disk.copy();
  const present = follower.member?.raft.lastIndex ?? 0;
  for (let at = 0; at < 3; at++) stage.put('k', 1);
  stage.pass(500);
  const confirmed = follower.member?.raft.lastIndex ?? 0;
  stage.cluster.crash(follower);
  follower.disk.setBack(earlier);
  stage.cluster.setBack(follower, confirmed);
  stage.takeEvents();
  stage.cluster.start(follower);
  stage.pass(2_000);
  const fields = { of: follower.name, ofId: follower.memberId, confirmed, present };
  assert.deepEqual(stage.only('entries_lost', leader), fields);
  assert.equal(follower.member?.appliedIndex, leader.member?.appliedIndex);
});

test('a member that returns with an empty disk is refused, and both members report the refusal once', () => {
  const stage = settledStage();
  const { leader, follower } = stage;
  stage.checks.allowFailure = true;
  stage.cluster.crash(follower);
  stage.cluster.loseDisk(follower);
  stage.pass(100);
  stage.takeEvents();
  stage.cluster.start(follower);
  stage.pass(3_000);
  const events = stage.takeEvents();
  const refusals = events.filter(
    ({ name, host }) => name === 'member_refused' && host === leader.name,
  );
  assert.equal(refusals.length, 1);
  assert.equal(refusals[0]?.fields.peer, follower.name);
  assert.match(String(refusals[0]?.fields.reason), /a different data directory/);
  assert.ok(names(events, follower).includes('refused'));
});

test('a clock that is far ahead is reported, and dates no write', (t) => {
  const stage = settledStage();
  const { follower, leader } = stage;
  const rightMs = leader.clock.wallMs();
  t.mock.method(follower.clock, 'wallMs', () => leader.clock.wallMs() + 400 * 86_400_000);
  stage.put('at once', 1, follower);
  stage.pass(3_000);
  stage.put('later', 1, follower);
  stage.pass(1_000);
  assert.equal(stage.only('clock_differs', leader).of, follower.name);
  assert.match(
    `${leader.member?.problems()}`,
    new RegExp(`clock on ${follower.name} is 400 days ahead`),
  );
  for (const key of ['at once', 'later']) {
    const writtenAt = leader.member?.machine.store.get(key)?.writtenAt;
    assert.ok(Math.abs(1000 * writtenAt - rightMs) < 10_000, key);
  }
});

test('a time selects no revision after all clocks were far ahead', async (t) => {
  const stage = settledStage();
  const { leader } = stage;
  const time = Math.floor(leader.clock.wallMs() / 1000) + 1;
  const mocks = stage.cluster.hosts.map(({ clock }) => {
    const right = clock.wallMs.bind(clock);
    return t.mock.method(clock, 'wallMs', () => right() + 400 * 86_400_000);
  });
  stage.pass(3_000);
  stage.put('ahead', 1, leader);
  stage.pass(1_000);
  for (const { mock } of mocks) mock.restore();
  stage.pass(3_000);
  const reading = new MemberStore(leader.member).run('kv.recall', {
    key: 'ahead',
    revision: 0,
    time,
  });
  stage.pass(1_000);
  await assert.rejects(reading, /has a timestamp 400 days in the future/);
});

test('the tests in this file cover every member event', () => {
  assert.deepEqual([...covered].sort(), Object.keys(memberEventKinds).sort());
});
