/**
 * Debian's Prometheus scrapes a cluster, and runs the alert rules and the queries of the dashboard.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Client } from '@lockstep/client';
import { Election, PeriodicJob } from '@lockstep/election';
import {
  waiting,
  writeHost,
} from '../../../recipes/reboot-coordinator/test/support/written-fleet.ts';
import { freePorts } from '../../support/network/ports.ts';
import { http, lockstep, Program, until } from '../../support/processes/processes.ts';
import { planMembers, RealCluster } from '../../support/processes/real-cluster.ts';
import { noPrometheus, Prometheus } from './prometheus.ts';

const pathOf = (name: string): string =>
  fileURLToPath(new URL(`../../../packaging/monitoring/${name}`, import.meta.url));

const panels: {
  title: string;
  targets?: { expr: string }[];
}[] = JSON.parse(readFileSync(pathOf('dashboard.json'), 'utf8')).panels;

/**
 * The metrics in the alert rules and the dashboard of etcd 3.6, except for those of Prometheus
 * itself.
 */
const metricsOfEtcd = [
  'etcd_server_has_leader',
  'etcd_server_leader_changes_seen_total',
  'etcd_server_proposals_failed_total',
  'etcd_server_proposals_pending',
  'etcd_server_proposals_committed_total',
  'etcd_server_proposals_applied_total',
  'etcd_server_quota_backend_bytes',
  'etcd_mvcc_db_total_size_in_bytes',
  'etcd_mvcc_db_total_size_in_use_in_bytes',
  'etcd_disk_wal_fsync_duration_seconds_bucket',
  'etcd_network_peer_sent_failures_total',
  'etcd_network_peer_round_trip_time_seconds_bucket',
  'etcd_network_peer_received_bytes_total',
  'etcd_network_peer_sent_bytes_total',
  'etcd_network_client_grpc_received_bytes_total',
  'etcd_network_client_grpc_sent_bytes_total',
  'grpc_server_started_total',
  'grpc_server_handled_total',
  'grpc_server_handling_seconds_bucket',
  'process_resident_memory_bytes',
  'etcd_server_id',
  'process_open_fds',
  'process_max_fds',
];

/**
 * These depend on the machine's speed, which other tests affect, so rule tests supply their values
 * instead.
 */
const alertsOfSlowComputers = ['LockstepLeaderChanges', 'LockstepSlowDisk', 'LockstepOverloaded'];

describe('Prometheus', { skip: noPrometheus }, () => {
  let cluster: RealCluster;
  let prometheus: Prometheus;
  let stop: () => Promise<void>;

  before(async () => {
    cluster = new RealCluster(await planMembers(3));
    await cluster.start();
    const client = new Client({ endpoints: cluster.endpoints });
    await writeHost(client, { id: 'host', group: 'web', ...waiting('an update') });
    const [port, exporterPort] = await freePorts(2);
    const reboots = `127.0.0.1:${port}`;
    const endpoints = cluster.endpoints.join();
    await lockstep(['--endpoints', endpoints, 'reboot', 'groups', 'set', 'web', '--limit', '1']);
    const server = new Program(['--endpoints', endpoints, 'reboot', 'serve', '--listen', reboots]);
    const metrics = `127.0.0.1:${exporterPort}`;
    const exporter = new Program(['--endpoints', endpoints, 'exporter', '--listen', metrics]);
    const job = new PeriodicJob(client, 'sync', { everyMs: 3_600_000, task: () => {} });
    job.run().catch(() => {});
    await new Election(client, 'billing').campaign();
    prometheus = await Prometheus.start(
      { lockstep: cluster.endpoints, reboots: [reboots], 'lockstep-exporter': [metrics] },
      pathOf('alerts.yaml'),
    );
    const requests = setInterval(() => {
      client.put('key', 'value').catch(() => {});
      client.put('', 'refused').catch(() => {});
      const etcdCall = { method: 'POST', body: '{"key":"YQ=="}' };
      http(cluster.endpoints[0] ?? '', '/v3/kv/range', etcdCall).catch(() => {});
    }, 100);
    stop = async () => {
      clearInterval(requests);
      await client.close({ drainMs: 0 });
      exporter.kill('SIGKILL');
      server.kill('SIGKILL');
      await Promise.all([prometheus.kill(), cluster.kill()]);
    };
  });
  after(() => stop());

  test('each query of the dashboard returns data', async () => {
    for (const { title, targets = [] } of panels) {
      for (const { expr } of targets) {
        const query = expr.replaceAll('$job', 'lockstep').replaceAll('$__rate_interval', '10s');
        assert.doesNotMatch(query, /\$/);
        await until(`${title}: ${query}`, async () => {
          const series = await prometheus.query(query);
          return series.some(({ value }) => value[1] !== 'NaN');
        });
      }
    }
  });

  test("the metrics that etcd's alert rules and dashboard use exist on each member", async () => {
    for (const metric of metricsOfEtcd) {
      await until(metric, async () => {
        const series = await prometheus.query(`count by (instance) (${metric}{job="lockstep"})`);
        return series.length === 3;
      });
    }
  });

  test('no alert fires for a healthy cluster, and one fires if a member stops', async () => {
    const states = async (): Promise<Record<string, string>> => {
      const rules = await prometheus.rules();
      assert.deepEqual(
        rules
          .filter(({ health }) => health !== 'ok')
          .map(({ name, lastError }) => [name, lastError]),
        [],
      );
      return Object.fromEntries(rules.map(({ name, state }) => [name, state]));
    };
    const active = Object.entries(await states()).filter(
      ([name, state]) => state !== 'inactive' && !alertsOfSlowComputers.includes(name),
    );
    assert.deepEqual(active, []);
    await cluster.members[0]?.kill();
    await until('the alert', async () => (await states()).LockstepMemberDown === 'pending');
  });
});
