import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { getHeapStatistics } from 'node:v8';
import { Worker } from 'node:worker_threads';
import { apiVersion, clusterVersion } from '../../../server/src/api/etcd/version.ts';
import { version } from '../../../server/src/version.ts';
import { amountOf, type MeasuredMember } from '../../support/members/measured-member.ts';
import { shows } from './metric-rows.ts';

/** Defines tests for the metrics that do not change while a member runs. */
export function constantMetrics(alone: MeasuredMember): void {
  shows('process_start_time_seconds', 'the start time of the process', async () => {
    const started = amountOf(await alone.scrape(), 'process_start_time_seconds');
    assert.ok(Math.abs(Date.now() / 1000 - process.uptime() - started) < 2, `${started}`);
  });

  shows('lockstep_build_info', 'the version of the server', async () => {
    const info = (await alone.scrape()).get('lockstep_build_info');
    assert.deepEqual(info?.samples, [
      { name: 'lockstep_build_info', labels: { version }, value: 1 },
    ]);
  });

  shows('lockstep_cluster_version', 'the version in the status', async () => {
    const { clusterVersion: current } = await alone.call('maintenance.status', {});
    assert.ok(current >= 1);
    assert.equal(amountOf(await alone.scrape(), 'lockstep_cluster_version'), current);
  });

  const label = async (name: string) => {
    const [sample] = (await alone.scrape()).get(name)?.samples ?? [];
    return Object.values(sample?.labels ?? {}).join();
  };

  shows('etcd_server_id', 'the id of the member', async () => {
    const { header } = await alone.call('maintenance.status', {});
    assert.equal(await label('etcd_server_id'), header.memberId);
  });

  shows('etcd_server_version', "the version of etcd's API", async () => {
    assert.equal(await label('etcd_server_version'), apiVersion);
  });

  shows('etcd_cluster_version', "the version of etcd's API", async () => {
    assert.equal(await label('etcd_cluster_version'), clusterVersion);
  });

  shows('lockstep_heap_limit_bytes', "the limit of V8's old generation", async () => {
    // A new thread gets the same default, and can report it.
    const script = `const { parentPort, resourceLimits } = require('node:worker_threads');
      parentPort.postMessage(resourceLimits);`;
    const worker = new Worker(script, { eval: true, execArgv: [] });
    const [{ maxYoungGenerationSizeMb }] = await once(worker, 'message');
    const limit = getHeapStatistics().heap_size_limit - maxYoungGenerationSizeMb * 2 ** 20;
    assert.equal(amountOf(await alone.scrape(), 'lockstep_heap_limit_bytes'), limit);
  });

  shows('process_max_fds', 'the limit of the process', async () => {
    const limits = await readFile('/proc/self/limits', 'latin1');
    const files = Number(/^Max open files +(\d+)/m.exec(limits)?.[1]);
    assert.equal(amountOf(await alone.scrape(), 'process_max_fds'), files);
  });

  test('each method of etcd begins with 0 calls, so that open streams can be counted', async () => {
    const page = await alone.scrape();
    for (const name of ['grpc_server_started_total', 'grpc_server_handled_total']) {
      const samples = page.get(name)?.samples ?? [];
      const leases = samples.filter(({ labels }) => labels?.grpc_method === 'LeaseKeepAlive');
      assert.deepEqual(
        leases.map(({ value }) => value),
        [0],
        name,
      );
    }
  });

  shows('lockstep_node_info', 'the version of Node', async () => {
    const [sample] = (await alone.scrape()).get('lockstep_node_info')?.samples ?? [];
    assert.deepEqual(sample?.labels, { version: process.version });
  });
}
