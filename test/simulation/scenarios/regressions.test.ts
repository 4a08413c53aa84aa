/**
 * Bugs of similar stores, each with a scenario that would reproduce it. The numbers are etcd
 * issues.
 */

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import type { Outcome } from '../../support/checkers/history.ts';
import { ScriptedCluster } from '../cluster/scripted-cluster.ts';
import { crashPoints } from '../faults/crash-points.ts';

const all = { type: 'range', key: '\0', rangeEnd: '\0' } as const;

function pairsOf(outcome: Outcome): string[] {
  assert.ok(outcome.type === 'ok' && outcome.answer.type === 'range', JSON.stringify(outcome));
  return outcome.answer.pairs.map(({ key, value }) => `${key}=${value}`);
}

describe('etcd 13766, 14685, 17780: data and applied index stay consistent after a crash at any point', () => {
  for (const point of crashPoints) {
    test(`${point}`, () => {
      const script = new ScriptedCluster(3);
      const victim = point.includes('leader') ? script.leader : script.followers[0];
      assert.ok(victim !== undefined);
      if (point === 'after a snapshot was installed') {
        // The member must miss so many entries that it needs a snapshot.
        script.cluster.crash(victim);
        for (let at = 0; at < 200; at++) script.put(`k${at % 7}`, `missed ${at}`.padEnd(80, '.'));
        script.cluster.start(victim);
        script.until(() => victim.member !== undefined, 'it runs');
      }
      victim.crashPlan.arm(point, 0);
      for (let at = 0; victim.member !== undefined && at < 400; at++) {
        const request =
          at % 9 === 8
            ? ({ type: 'compact', revision: at } as const)
            : ({ type: 'put', key: `k${at % 7}`, value: `${at}`.padEnd(80, '.') } as const);
        script.request(request, script.cluster.running[at % script.cluster.running.length]);
      }
      assert.equal(victim.member, undefined, `the member crashes ${point}`);
      script.until(() => script.cluster.leader !== undefined, 'the other members have a leader');
      script.put('after', 'the crash');
      script.cluster.start(victim);
      script.until(() => victim.member !== undefined, 'the crashed member has restarted');
      script.settle();
      assert.deepEqual(pairsOf(script.request(all, victim)).includes('after=the crash'), true);
      script.check();
    });
  }
});

test('etcd 14370: a single member acknowledges only durable writes', () => {
  for (const point of ['before a log sync', 'after a log sync'] as const) {
    const script = new ScriptedCluster(1);
    const { leader } = script;
    script.put('a', '1');
    leader.crashPlan.arm(point, 0);
    assert.deepEqual(script.request({ type: 'put', key: 'a', value: '2' }), { type: 'unknown' });
    script.cluster.start(leader);
    script.until(() => script.cluster.leader !== undefined, 'the member is the leader again');
    const now = pairsOf(script.request(all));
    assert.ok(
      point === 'before a log sync' || now.includes('a=2'),
      'a synced write must survive the crash',
    );
    script.check();
  }
});

test('etcd 15220, 17557: a progress notification arrives after all events up to its revision', () => {
  const script = new ScriptedCluster(3);
  const [follower] = script.followers;
  assert.ok(follower !== undefined);
  const watcher = script.watcher('w', 'a/');
  watcher.attach(follower, script.memberOf(follower));
  for (let round = 0; round < 30; round++) {
    watcher.full = round % 3 !== 2;
    script.put(round % 2 === 0 ? 'a/1' : 'b/1', `${round}`);
    watcher.resume();
    // Long enough for a progress notification on an idle watch.
    if (round % 10 === 9) script.pass(15_000);
  }
  watcher.readAll();
  script.pass(15_000);
  assert.ok(script.coverage.countOf('watch got progress') > 0);
  assert.equal(script.check().watchEvents, 30);
});

test('etcd 15271: a watch on a member that installs a snapshot neither repeats nor misses events', () => {
  const script = new ScriptedCluster(3);
  const [follower] = script.followers;
  assert.ok(follower !== undefined);
  const watcher = script.watcher('w');
  watcher.attach(follower, script.memberOf(follower));
  script.put('a', '1');
  script.pass(500);
  const { network, hosts } = script.cluster;
  for (const { address } of hosts) {
    network.cut(follower.address, address);
    network.cut(address, follower.address);
  }
  // The leader keeps its log for a follower that still seems connected.
  const { links } = script.memberOf(script.leader);
  script.until(() => !links.isUp(follower.memberId), 'the leader has lost the follower');
  for (let at = 0; at < 300; at++) script.put('a', `${at}`.padEnd(100, '.'));
  network.heal();
  script.until(() => script.coverage.countOf('snapshot installed') > 0, 'a snapshot is installed');
  script.put('a', 'last');
  for (
    let tries = 0;
    tries < 20 && watcher.next <= script.checks.reference.store.revision;
    tries++
  ) {
    if (!watcher.attached) watcher.attach(follower, script.memberOf(follower));
    script.pass(500);
  }
  assert.ok(
    watcher.next > script.checks.reference.store.revision,
    'the watch gets all remaining events',
  );
  script.check();
});

test('etcd 17529: a watch behind the compact revision is canceled with the revision to resume from', () => {
  const script = new ScriptedCluster(3);
  const watcher = script.watcher('slow');
  watcher.attach(script.leader, script.memberOf(script.leader));
  watcher.full = true;
  for (let at = 0; at < 40; at++) script.put('a', `${at}`);
  const { revision } = script.checks.reference.store;
  assert.equal(script.request({ type: 'compact', revision }).type, 'ok');
  script.put('a', 'after');
  watcher.full = false;
  watcher.resume();
  script.pass(1_000);
  const [session] = script.history.watchers[0]?.sessions ?? [];
  const end = session?.items.at(-1);
  assert.deepEqual(end, { type: 'ended', reason: 'compacted', resumeAt: revision });
  watcher.attach(script.leader, script.memberOf(script.leader));
  script.pass(1_000);
  assert.equal(watcher.next, revision + 2);
  script.check();
});

describe('etcd 18089, 19179: compacting at any revision keeps deletes and live keys', () => {
  /** Writes a=1, deletes a, writes a=2 and b=1, deletes a and b. */
  const writeHistory = (script: ScriptedCluster): void => {
    for (const step of ['a=1', 'a', 'a=2', 'b=1', 'a', 'b']) {
      const [key = '', value] = step.split('=');
      script.request(
        value === undefined ? { type: 'delete', key, prevKv: true } : { type: 'put', key, value },
      );
    }
  };
  for (let revision = 2; revision <= 7; revision++) {
    test(`at revision ${revision}`, () => {
      const script = new ScriptedCluster(3);
      writeHistory(script);
      const from = script.watcher('from there');
      const { cluster } = script;
      assert.equal(script.request({ type: 'compact', revision }).type, 'ok');
      script.settle();
      script.pass(2_000);
      for (const host of cluster.running) {
        for (let past = revision; past <= 7; past++) {
          assert.equal(
            script.request({ ...all, revision: past }, host).type,
            'ok',
            `${host.name} at ${past}`,
          );
        }
        assert.deepEqual(script.request({ ...all, revision: revision - 1 }, host), {
          type: 'refused',
          code: 'compacted',
        });
      }
      // A watch from the compaction revision still gets the events at that revision.
      from.attach(script.leader, script.memberOf(script.leader));
      script.pass(1_000);
      const session = script.history.watchers[0]?.sessions.at(-1);
      assert.equal(session?.from, revision);
      assert.equal(session?.items.filter(({ type }) => type === 'events').length, 8 - revision);
      // A crash during the compaction must not lower the compact revision.
      const { leader } = script;
      cluster.crash(leader);
      cluster.start(leader);
      script.until(
        () => cluster.leader !== undefined && leader.member !== undefined,
        'all members have the same state',
      );
      script.settle();
      assert.equal(script.put('c', '1'), 8);
      script.check();
    });
  }
});

test('etcd 18667, 21432: a read at an old revision in a transaction returns the same on all members, swept or not', () => {
  const script = new ScriptedCluster(3);
  for (let at = 0; at < 30; at++) script.put('a', `${at}`);
  // Each member sweeps at its own time; all members apply the transactions.
  const compaction = script.begin({ type: 'compact', revision: 20 });
  const outcomes = [19, 20, 21].map((revision) =>
    script.request({
      type: 'txn',
      compare: [],
      success: [
        { type: 'range', key: 'a', revision },
        { type: 'put', key: `read ${revision}`, value: 'x' },
      ],
      failure: [],
    }),
  );
  script.until(() => compaction.outcome !== undefined, 'the compaction has completed');
  assert.deepEqual(
    outcomes.map(({ type }) => type),
    ['refused', 'ok', 'ok'],
  );
  script.settle();
  script.check();
});

test('etcd 20221: a watch from a future revision gets no earlier events on a member that lags behind', () => {
  const script = new ScriptedCluster(3);
  const [follower] = script.followers;
  assert.ok(follower !== undefined);
  const { network } = script.cluster;
  network.cut(script.leader.address, follower.address);
  for (let at = 0; at < 10; at++) script.put('a', `${at}`);
  const { revision } = script.checks.reference.store;
  const sink: number[] = [];
  const member = script.memberOf(follower);
  assert.ok(member.machine.store.revision < revision, 'the member must lag behind');
  const stream = member.watchDispatcher.open({
    ready: () => true,
    events: (_ids, batch) => sink.push(batch.revision),
    progress: () => {},
    ended: () => {},
  });
  const ranges = [{ key: '\0' as ByteString, rangeEnd: '\0' as ByteString }];
  const spec = { ranges, prevKv: false, noPut: false, noDelete: false, keysOnly: false };
  const service = { progressNotify: false, credits: undefined };
  stream.create(1, { ...spec, ...service, startRevision: revision + 1 });
  network.heal();
  script.settle();
  const next = script.put('a', 'new');
  script.settle();
  script.pass(500);
  assert.deepEqual(sink, [next]);
});

test('etcd 20418, 21375: a leader that was paused and replaced answers no stale reads', () => {
  const script = new ScriptedCluster(3);
  const { cluster, leader: old } = script;
  script.put('a', '1');
  cluster.pause(old);
  const reads = [script.begin({ type: 'range', key: 'a' }, old)];
  script.until(() => cluster.leader !== undefined && cluster.leader !== old, 'another leads');
  script.put('a', '2');
  reads.push(script.begin({ type: 'range', key: 'a' }, old));
  cluster.resume(old);
  script.until(
    () => reads.every(({ outcome }) => outcome !== undefined),
    'both reads have completed',
  );
  // The first read was requested before the second put and may return either value; the second read
  // must return the new value or fail.
  const { outcome } = reads[1] ?? {};
  assert.ok(outcome !== undefined && (outcome.type !== 'ok' || pairsOf(outcome).includes('a=2')));
  assert.deepEqual(pairsOf(script.request({ type: 'range', key: 'a' })), ['a=2']);
  script.check();
});

test('Jepsen, jetcd 0.8.2: a mutation that is retried after a lost answer runs once', () => {
  const script = new ScriptedCluster(3);
  const { cluster } = script;
  const host = script.followers[0];
  assert.ok(host?.member !== undefined);
  let clientId = '';
  host.member.propose({ type: 'registerClient' }, (outcome) => {
    if (outcome.ok && outcome.reply.type === 'registerClient') clientId = outcome.reply.clientId;
  });
  script.until(() => clientId !== '', 'the client is registered');
  const once = { clientId, sequence: 1, ackedBelow: 0 };
  const command = {
    type: 'put',
    key: 'once' as ByteString,
    value: '1' as ByteString,
    lease: '0',
    prevKv: true,
    ignoreValue: false,
    ignoreLease: false,
  } as const;
  // The member crashes before it answers, and the client retries on others.
  host.member.propose(command, () => {}, once);
  script.pass(2);
  cluster.crash(host);
  const revisions = new Set<number>();
  for (const other of [...cluster.running, ...cluster.running]) {
    other.member?.propose(
      command,
      (outcome) => outcome.ok && revisions.add(outcome.revision),
      once,
    );
  }
  script.until(() => revisions.size > 0, 'the mutation has completed');
  script.pass(2_000);
  assert.equal(revisions.size, 1, 'all answers must have the same revision');
  assert.equal(script.checks.history.filter(({ key }) => key === 'once').length, 1);
});

test('etcd 10776: a nospace alarm is cleared after space was freed, even after a restart', () => {
  const smallQuotaSeed = 3;
  const script = new ScriptedCluster(1, { seed: smallQuotaSeed });
  const { leader } = script;
  let keys = 0;
  const fill = () => script.request({ type: 'put', key: `k${keys++}`, value: 'x'.repeat(400) });
  script.until(() => fill().type !== 'ok', 'a write exceeds the quota');
  script.until(() => script.memberOf(leader).machine.alarms.has('nospace'), 'the alarm is active');
  assert.equal(script.request({ type: 'delete', key: 'k', rangeEnd: 'l' }).type, 'ok');
  const { revision } = script.memberOf(leader).machine.store;
  assert.equal(script.request({ type: 'compact', revision }).type, 'ok');
  script.cluster.crash(leader);
  script.cluster.start(leader);
  script.until(() => script.cluster.leader !== undefined, 'the member is the leader again');
  const compacted = () => script.memberOf(leader).machine.store.compactRevision === revision;
  script.until(compacted, 'the member has applied its log');
  assert.ok(
    script.memberOf(leader).machine.alarms.has('nospace'),
    'the alarm must survive the restart',
  );
  script.pass(2_000);
  script.put('a', 'accepted again');
  script.check();
});

test('a joining member keeps running after a delayed reply that it is not a member', () => {
  const script = new ScriptedCluster(3, { joiners: 1 });
  const { cluster } = script;
  const joining = cluster.hosts.find(({ founding }) => !founding);
  const [late] = script.followers;
  assert.ok(joining !== undefined && late !== undefined);
  cluster.start(joining);
  script.pass(600);
  cluster.network.clog(late.address, joining.address);
  // The member checks with all others whether it was added; one reply is delayed.
  script.pass(1_000);
  const add = [{ action: 'addLearner', member: joining.memberId }] as const;
  assert.equal(cluster.change(add, joining), undefined);
  script.until(
    () => joining.member?.joined === true,
    'the other members have confirmed the membership',
  );
  cluster.network.unclog(late.address, joining.address);
  script.pass(2_000);
  assert.equal(script.memberOf(joining).appliedIndex, script.memberOf(script.leader).appliedIndex);
});
