/** Tests that each metric changes with its cause, and that each metric has a test here. */
import assert from 'node:assert/strict';
import { statfsSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { after, before, describe, test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import { metricDescriptions } from '../../../server/src/api/metrics/render-metrics.ts';
import { collectGarbage } from '../../../server/src/io/collect-garbage.ts';
import { write } from '../../../server/test/support/store-requests.ts';
import { MeasuredHost } from '../../simulation/cluster/measured-host.ts';
import type { SimHost } from '../../simulation/cluster/sim-host.ts';
import { simulatedCluster } from '../../simulation/cluster/simulated-cluster.ts';
import type { WireClient } from '../../support/members/apis.ts';
import {
  amountOf,
  type MeasuredMember,
  oneMember,
  type Page,
  threeMembers,
} from '../../support/members/measured-member.ts';
import { http } from '../../support/processes/processes.ts';
import { constantMetrics } from './constant-metrics.ts';
import { covered, etcdCallMoves, moves, note, seen, shows, showsExpiry } from './metric-rows.ts';

const mebibyte = 1024 * 1024;

describe('metrics of one member', () => {
  const alone = oneMember();
  let client: WireClient;
  const member = () => alone;

  before(async () => {
    await alone.start();
    client = await alone.connect();
    note(await alone.until((page) => amountOf(page, 'etcd_server_is_leader') === 1, 'it leads'));
  });
  after(() => alone.stop());

  moves(
    [
      'etcd_server_proposals_committed_total',
      'etcd_server_proposals_applied_total',
      'etcd_mvcc_put_total',
      'etcd_mvcc_db_total_size_in_bytes',
      'etcd_mvcc_db_total_size_in_use_in_bytes',
      'lockstep_live_bytes',
      'etcd_debugging_mvcc_keys_total',
      'etcd_debugging_mvcc_current_revision',
      'etcd_disk_wal_fsync_duration_seconds',
      { name: 'lockstep_requests_total', labels: { method: 'kv.put', code: 'ok' } },
      { name: 'lockstep_request_duration_seconds', labels: { method: 'kv.put' } },
    ],
    'a put',
    { member, cause: () => alone.put('new', 'x') },
  );

  moves(['etcd_mvcc_range_total'], 'a get', {
    member,
    cause: () => alone.call('kv.range', { key: 'new' }),
  });

  moves(['etcd_mvcc_range_total'], 'a chunk of a scan', {
    member,
    cause: () => alone.call('kv.scan', { prefix: '' }),
  });

  moves(['etcd_mvcc_delete_total'], 'a delete', {
    member,
    cause: () => alone.call('kv.deleteRange', { key: 'new' }),
  });

  const txn = {
    success: [
      { put: { key: 'in', value: 'txn' } },
      { range: { key: 'in' } },
      { deleteRange: { key: 'out' } },
    ],
  };
  moves(
    [
      'etcd_mvcc_txn_total',
      'etcd_mvcc_put_total',
      'etcd_mvcc_range_total',
      'etcd_mvcc_delete_total',
    ],
    'a transaction with its operations',
    { member, cause: () => alone.call('kv.txn', txn) },
  );

  moves(['etcd_mvcc_txn_total', 'etcd_mvcc_range_total'], 'a transaction that only reads', {
    member,
    cause: () => alone.call('kv.txn', { success: [{ range: { key: 'in' } }] }),
  });

  moves(
    [
      { name: 'lockstep_requests_total', labels: { method: 'kv.put', code: 'lease_not_found' } },
      { name: 'lockstep_error_answers_total', labels: { code: 'lease_not_found' } },
    ],
    'a refused put',
    { member, cause: () => alone.refusal('kv.put', { key: 'a', value: '', lease: '404' }) },
  );

  moves(
    [{ name: 'lockstep_error_answers_total', labels: { code: 'unknown_method' } }],
    'a call of an unknown method',
    { member, cause: () => alone.refusal('kv.push', {}) },
  );

  etcdCallMoves(member);

  moves(['etcd_debugging_mvcc_compact_revision'], 'a compaction', {
    member,
    cause: () => alone.call('kv.compact', { revision: 3, physical: true }),
  });

  moves(['etcd_debugging_lease_granted_total', 'lockstep_leases'], 'a granted lease', {
    member,
    cause: () => alone.call('lease.grant', { id: '7', ttl: 60 }),
  });

  moves(['etcd_debugging_lease_renewed_total'], 'a renewed lease', {
    member,
    cause: () => alone.call('lease.keepAlive', { id: '7' }),
  });

  moves(
    ['etcd_debugging_lease_revoked_total', { name: 'lockstep_leases', down: true }],
    'a revoked lease',
    { member, cause: () => alone.call('lease.revoke', { id: '7' }) },
  );

  moves(
    ['etcd_server_lease_expired_total', 'etcd_debugging_lease_revoked_total'],
    'an expired lease',
    { member, cause: () => alone.call('lease.grant', { ttl: 1 }) },
  );

  moves(['lockstep_websocket_connections'], 'a new connection', {
    member,
    cause: () => alone.connect(),
  });

  moves(
    [
      'etcd_debugging_mvcc_watcher_total',
      'etcd_debugging_mvcc_watch_stream_total',
      { name: 'lockstep_requests_total', labels: { method: 'watch.create', code: 'ok' } },
    ],
    'a new watch',
    { member, cause: () => client.call('watch.create', { watchId: 1, key: 'w', credits: 1 }) },
  );

  moves(
    [
      { name: 'etcd_debugging_mvcc_watcher_total', down: true },
      { name: 'lockstep_watch_ends_total', labels: { reason: 'compacted' } },
    ],
    'a watch whose next revision is compacted',
    {
      member,
      cause: async () => {
        for (const value of ['1', '2', '3']) await alone.put('w', value);
        const { header } = await client.call('maintenance.status', {});
        await alone.call('kv.compact', { revision: header.revision });
        await client.call('watch.credit', { watchId: 1, credits: 1 });
      },
    },
  );

  moves(
    ['lockstep_websocket_unsent_bytes', 'etcd_debugging_mvcc_slow_watcher_total'],
    'a client that does not read its events',
    {
      member,
      cause: async () => {
        const slow = await alone.connect();
        await slow.call('watch.create', { key: 'big' });
        slow.socket.pause();
        // Exceeds the socket buffers on both ends, and then the member's limit.
        const value = 'x'.repeat(mebibyte);
        for (let round = 0; round < 16; round++) await alone.put('big', value);
      },
    },
  );

  moves(
    [
      { name: 'lockstep_snapshots_total', labels: { what: 'saved' } },
      'lockstep_snapshot_save_duration_seconds',
    ],
    'a log that grows',
    {
      member,
      // The last snapshot was large, and the log must grow by its size before the next snapshot.
      cause: async () => {
        for (let round = 0; round < 24; round++) await alone.put('big', 'x'.repeat(mebibyte));
      },
    },
  );

  moves(['lockstep_last_backup_timestamp_seconds'], 'a backup', {
    member,
    cause: () => http(alone.address, '/v1/snapshot'),
  });

  moves(
    [{ name: 'lockstep_hash_checks_total', labels: { result: 'passed' } }],
    'a periodic hash check',
    { member, cause: async () => {} },
  );
  showsExpiry();

  const late = (page: Page): number => {
    const samples = page.get('lockstep_event_loop_delay_seconds')?.samples ?? [];
    const buckets = samples.filter(({ name }) => name.endsWith('_bucket'));
    const within = buckets.find(({ labels }) => labels.le === '0.256')?.value ?? 0;
    return amountOf(page, 'lockstep_event_loop_delay_seconds') - within;
  };
  moves(
    [{ name: 'lockstep_event_loop_delay_seconds', value: late }, 'process_cpu_seconds_total'],
    'a blocked event loop',
    {
      member,
      cause: async () => {
        const until = performance.now() + 400;
        while (performance.now() < until);
      },
    },
  );

  let held: Buffer | undefined;
  moves(['process_resident_memory_bytes'], 'allocated memory', {
    member,
    cause: async () => {
      held = Buffer.alloc(256 * mebibyte, 1);
    },
  });

  const objects: object[] = [];
  moves(['lockstep_heap_used_bytes', 'lockstep_heap_live_bytes'], 'objects that stay in use', {
    member,
    cause: async () => {
      const { heapUsed } = process.memoryUsage();
      // More than all the garbage that the collection can free.
      for (let bytes = 0; bytes < heapUsed; bytes += mebibyte)
        objects.push(new Array(mebibyte / 8).fill(0));
      collectGarbage();
    },
  });
  after(() => objects.splice(0));

  const files: FileHandle[] = [];
  moves(['process_open_fds'], 'opened files', {
    member,
    cause: async () => {
      assert.equal(held?.at(-1), 1);
      for (let count = 0; count < 100; count++) files.push(await open(import.meta.filename));
    },
  });
  after(() => Promise.all(files.map((file) => file.close())));

  constantMetrics(alone);
});

describe('metrics of a member with a short history', () => {
  const brief = oneMember({ autoCompactionMode: 'periodic', autoCompactionRetentionMs: 1_000 });
  before(async () => {
    await brief.start();
    await brief.until((page) => amountOf(page, 'etcd_server_is_leader') === 1, 'it leads');
  });
  after(() => brief.stop());

  moves(['lockstep_archive_bytes'], 'the compaction of a replaced value', {
    member: () => brief,
    cause: async () => {
      for (const value of ['old', 'new']) await brief.put('color', value);
    },
  });
});

describe('metrics of a member with a small quota', () => {
  const small = oneMember({ quotaBytes: 3 * mebibyte });
  before(() => small.start());
  after(() => small.stop());

  shows('lockstep_disk_free_bytes', 'a part of the disk', async () => {
    const { blocks, bsize } = statfsSync(tmpdir());
    const free = amountOf(await small.scrape(), 'lockstep_disk_free_bytes');
    assert.ok(free > 0 && free < blocks * bsize, `${free}`);
  });

  shows('etcd_server_quota_backend_bytes', 'the configured quota', async () => {
    const quota = amountOf(await small.scrape(), 'etcd_server_quota_backend_bytes');
    assert.equal(quota, 3 * mebibyte);
  });

  moves([{ name: 'lockstep_alarms', labels: { alarm: 'nospace' } }], 'a store above the quota', {
    member: () => small,
    cause: async () => {
      for (let at = 0; at < 3; at++) await small.put(`k${at}`, 'x'.repeat(mebibyte));
    },
  });
});

describe('metrics of a member whose history exceeds its space', () => {
  const small = oneMember({ quotaBytes: mebibyte, autoCompactionMode: 'periodic' });
  before(() => small.start());
  after(() => small.stop());

  moves(['lockstep_history_discards_total'], 'history that outgrows half of the quota', {
    member: () => small,
    cause: async () => {
      for (let at = 0; at < 12; at++) await small.put('k', 'x'.repeat(mebibyte / 16));
    },
  });
});

describe('metrics of three members', () => {
  let members: MeasuredMember[] = [];
  let leader: MeasuredMember;
  let follower: MeasuredMember;
  let third: MeasuredMember;

  before(async () => {
    members = await threeMembers();
    await Promise.all(members.map((one) => one.start()));
    const leads = await Promise.all(
      members.map(async (one) => {
        const page = await one.until(
          (now) => amountOf(now, 'etcd_server_has_leader') === 1,
          'a leader',
        );
        return amountOf(page, 'etcd_server_is_leader') === 1;
      }),
    );
    const at = leads.indexOf(true);
    [leader, follower, third] = [0, 1, 2].map((step) => members[(at + step) % 3]) as [
      MeasuredMember,
      MeasuredMember,
      MeasuredMember,
    ];
  });
  after(() => Promise.all(members.map((one) => one.stop())));

  moves(
    ['etcd_network_peer_sent_bytes_total', 'etcd_network_peer_received_bytes_total'],
    'a put, on the leader',
    { member: () => leader, cause: () => leader.put('a', 'b') },
  );

  moves(['etcd_network_peer_received_bytes_total', 'etcd_mvcc_put_total'], 'a put, on a follower', {
    member: () => follower,
    cause: () => leader.put('a', 'b'),
  });

  moves(['etcd_network_peer_round_trip_time_seconds'], 'the periodic pings', {
    member: () => leader,
    cause: async () => {},
  });

  moves(
    ['etcd_server_leader_changes_seen_total', 'etcd_server_is_leader'],
    'a leadership transfer',
    {
      member: () => follower,
      cause: async () => {
        const { header } = await follower.call('maintenance.status', {});
        await leader.call('maintenance.moveLeader', { targetId: header.memberId });
        [leader, follower] = [follower, leader];
      },
    },
  );

  moves([{ name: 'etcd_server_is_leader', down: true }], 'a leadership transfer', {
    member: () => leader,
    cause: async () => {
      const { header } = await follower.call('maintenance.status', {});
      await leader.call('maintenance.moveLeader', { targetId: header.memberId });
      [leader, follower] = [follower, leader];
    },
  });

  moves(['etcd_network_peer_sent_failures_total'], 'a stopped member', {
    member: () => leader,
    cause: () => third.stop(),
  });

  const large = 'x'.repeat(mebibyte);
  moves(
    [{ name: 'lockstep_snapshots_total', labels: { what: 'sent' } }],
    'a member that returns after the log was compacted',
    {
      member: () => leader,
      cause: async () => {
        for (let round = 0; round < 4; round++) await leader.put('a', large);
        await third.start();
      },
    },
  );

  shows('lockstep_snapshots_total', 'the installed snapshot of the returned member', async () => {
    const installed = { what: 'installed' };
    const page = await third.until(
      (now) => amountOf(now, 'lockstep_snapshots_total', installed) > 0,
      'a snapshot is installed',
    );
    assert.equal(amountOf(page, 'etcd_debugging_mvcc_keys_total'), 1);
  });

  moves([{ name: 'etcd_server_has_leader', down: true }], 'a lost quorum', {
    member: () => leader,
    cause: () => Promise.all([third.stop(), follower.stop()]),
  });

  const unanswered: Promise<unknown>[] = [];
  moves(
    ['etcd_server_proposals_pending', 'etcd_server_proposals_failed_total'],
    'more puts than can wait for a leader',
    {
      member: () => leader,
      cause: async () => {
        for (let count = 0; count < 3; count++)
          unanswered.push(leader.refusal('kv.put', { key: 'a', value: large }));
        assert.equal(await Promise.race(unanswered), 'too_many_requests');
      },
    },
  );
  after(() => Promise.allSettled(unanswered));
});

describe('metrics of a simulated cluster', () => {
  const cluster = simulatedCluster(3);
  const leads = cluster.leader as SimHost;
  const [follows, other] = cluster.hosts.filter((host) => host !== leads) as [SimHost, SimHost];
  let leader: MeasuredHost;
  let follower: MeasuredHost;
  before(async () => {
    leader = await MeasuredHost.open(cluster, leads);
    follower = await MeasuredHost.open(cluster, follows);
  });
  after(() => Promise.all([leader.close(), follower.close()]));

  moves(['lockstep_disk_losses_total'], 'a member whose disk was set back', {
    member: () => leader,
    cause: async () => {
      const earlier = other.disk.copy();
      leads.member?.propose({ type: 'leaseGrant', id: '1', ttl: 60 }, () => {});
      cluster.time.advance(500);
      const confirmed = other.member?.raft.lastIndex ?? 0;
      cluster.crash(other);
      other.disk.setBack(earlier);
      cluster.setBack(other, confirmed);
      cluster.start(other);
    },
  });

  moves(
    ['etcd_server_slow_read_indexes_total'],
    'a linearizable read whose message to the leader is lost',
    {
      member: () => follower,
      cause: async () => {
        cluster.network.cut(leads.address, follows.address);
        follows.member?.readIndex(() => {});
        cluster.time.advance(2_000);
        cluster.network.heal();
        cluster.time.advance(5_000);
      },
    },
  );

  moves(['lockstep_pending_voters'], 'a member that is added and never starts', {
    member: () => leader,
    cause: async () => {
      const addition = { action: 'add', peerAddress: 'z:2380', learner: false } as const;
      leads.member?.membership.request(addition, () => {});
    },
  });

  moves(['etcd_server_is_learner'], 'a voter that becomes a learner', {
    member: () => follower,
    cause: async () => {
      const action = 'addLearner' as const;
      assert.equal(cluster.change([{ action, member: follows.memberId }]), undefined);
    },
  });

  moves(
    [
      { name: 'lockstep_hash_checks_total', labels: { result: 'mismatch' } },
      { name: 'lockstep_alarms', labels: { alarm: 'corrupt' } },
    ],
    'a member with corrupt memory',
    {
      member: () => follower,
      cause: async () => {
        const key = 'planted' as ByteString;
        const store = other.member?.machine.store;
        if (store) write(store, (txn) => txn.put({ key, value: key, lease: '0' }));
      },
    },
  );

  shows('lockstep_unhealthy', 'the corrupt member, and no other', async () => {
    cluster.time.advance(500);
    const corrupt = await MeasuredHost.open(cluster, other);
    const pages = await Promise.all([corrupt.scrape(), follower.scrape()]).finally(() =>
      corrupt.close(),
    );
    assert.deepEqual(
      pages.map((page) => amountOf(page, 'lockstep_unhealthy', { reason: 'corrupt' })),
      [1, 0],
    );
  });

  test('the corrupt member does not serve after its alarm was cleared', () => {
    const { member } = other;
    cluster.time.advance(500);
    assert.equal(member?.isCorrupt, true);
    cluster.leader?.member?.propose({ type: 'clearAlarm', memberId: '', alarm: '' }, () => {});
    const until = cluster.time.now + 5_000;
    while (member.machine.alarms.has('corrupt') && cluster.time.now < until) cluster.step();
    assert.deepEqual([member.machine.alarms.has('corrupt'), member.isCorrupt], [false, true]);
  });
});

test('every metric has a test, and every tested metric exists', () => {
  const names = metricDescriptions.map(({ name }) => name).sort();
  assert.deepEqual([...covered].sort(), names);
  assert.deepEqual([...seen].sort(), names, 'the metrics of real members');
});
