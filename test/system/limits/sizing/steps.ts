/** The life of a cluster whose quota is full: the worst of everything that it must survive. */
import assert from 'node:assert/strict';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Program } from '../../../support/processes/processes.ts';
import { withPrograms } from '../../../support/processes/programs.ts';
import { type Content, contents } from './contents.ts';
import { allKeys, emptyDelete, post } from './requests.ts';
import { SmallHosts } from './small-hosts.ts';

/** The sizing table of the manual: the quota for each amount of memory, in MiB. */
const quotas = { 256: 48, 512: 94, 1024: 256 };
const mainKinds = ['small keys', 'large values', 'keys on one lease'];
/** As after a restore. Such a revision takes more memory than a small one. */
const longRevision = 2_000_000_000_000;

async function fill(hosts: SmallHosts, content: Content): Promise<void> {
  let isFull = false;
  const send = async (path, body) => {
    const { status, text } = await hosts.send(path, body);
    isFull ||= status === 507;
    assert.ok(isFull || status === 200 || /lease_exists/.test(text), text);
  };
  for (let batch = 0; !isFull; batch++) await content.write(send, batch);
  await hosts.settled();
  const { liveBytes, quotaBytes } = await hosts.first.status();
  assert.ok(liveBytes > 0.9 * quotaBytes, `full at ${liveBytes} of ${quotaBytes} bytes`);
}

async function deleteAll(hosts: SmallHosts, content: Content): Promise<void> {
  await hosts.send(...content.deleteAll);
  await hosts.until('the keys are deleted', async () => (await hosts.first.status()).keys < 2);
}

async function acceptsWrites(hosts: SmallHosts): Promise<void> {
  const put = () => post(hosts.first.address, '/v1/kv.put', { key: 'probe', value: '' });
  await hosts.until('a write is accepted', async () => (await put()).status === 200);
  await hosts.settled();
}

async function revokeLeases(hosts: SmallHosts): Promise<void> {
  const response = await fetch(`http://${hosts.first.address}/v3/lease/leases`, { method: 'POST' });
  const { leases = [] } = await response.json();
  while (leases.length > 0) {
    await Promise.all(leases.splice(-64).map(({ ID }) => hosts.send('/v3/lease/revoke', { ID })));
  }
}

/** Returns as many ranges over all keys as a write transaction may have. */
async function mostRanges(hosts: SmallHosts, options: object): Promise<object[]> {
  const { keys } = await hosts.first.status();
  const count = Math.min(127, Math.floor(10_000_000 / keys));
  return Array(count).fill({ request_range: { ...allKeys, ...options } });
}

/** Receives only the start of a response, and leaves the connection open. */
async function stalledTxn(hosts: SmallHosts, success: object[], signal: AbortSignal) {
  const body = JSON.stringify({ success });
  return fetch(`http://${hosts.first.address}/v3/kv/txn`, { method: 'POST', body, signal }).catch(
    () => hosts.assertAlive(),
  );
}

async function runOffline(hosts: SmallHosts, dataDir: string, keys: number): Promise<void> {
  const copy = join(hosts.directory, 'copy');
  cpSync(dataDir, copy, { recursive: true, filter: (path) => !path.endsWith('.sock') });
  await hosts.lockstep(['member', 'writes', '--data-dir', copy]);
  const args = ['member', 'recover', '--data-dir', copy, '--yes', '--output', 'json'];
  assert.equal(JSON.parse(await hosts.lockstep([...args, '--bump-revision', '1000'])).keys, keys);
  rmSync(copy, { recursive: true });
}

export const steps: Record<string, (hosts: SmallHosts, content: Content) => Promise<void>> = {
  async fill(hosts, content) {
    await hosts.send('/v1/kv.compact', { revision: longRevision, advance: true });
    await fill(hosts, content);
  },

  async reads(hosts) {
    const { keys } = await hosts.first.status();
    for (const options of [{}, { keys_only: true, sort_target: 'VALUE' }]) {
      const { status, text, bytes } = await hosts.send('/v3/kv/range', { ...allKeys, ...options });
      assert.ok(status === 200 && bytes > 50 * keys, text);
    }
    await hosts.send('/v1/kv.range', { prefix: 'k', keysOnly: true });
    assert.equal((await hosts.send('/v3/maintenance/hash', {})).status, 200);
  },

  async transactions(hosts) {
    const stalled = new AbortController();
    const ranges = await mostRanges(hosts, { keys_only: true });
    const some = Array(3).fill(ranges.slice(0, 2));
    const responses = [];
    for (const list of [ranges, ...some])
      responses.push(await stalledTxn(hosts, [emptyDelete, ...list], stalled.signal));
    await hosts.settled();
    stalled.abort();
    await post(hosts.first.address, '/v3/kv/txn', { success: ranges });
    const success = [{ deleteRange: { key: 'missing' } }];
    for (const _ of ranges.slice(0, 5)) success.push({ range: { prefix: 'k', sortTarget: 'mod' } });
    // On a busy machine this may time out, and repeating it would only make the queue longer.
    const { status, text } = await post(hosts.first.address, '/v1/kv.txn', { success });
    assert.ok([0, 200, 503, 504].includes(status), text);
    await hosts.settled();
  },

  async backups(hosts) {
    const endpoints = ['--endpoints', hosts.first.address];
    await hosts.lockstep(['snapshot', 'save', join(hosts.directory, 'own'), ...endpoints]);
    const save = ['snapshot', 'save', join(hosts.directory, 'etcd'), ...endpoints];
    const etcdctl = new Program(save, { executable: 'etcdctl' });
    assert.equal((await etcdctl.ended(180_000)).code, 0, etcdctl.describe());
  },

  async 'offline commands'(hosts) {
    const { keys } = await hosts.first.status();
    for (const name of ['own', 'etcd']) {
      const [file, dataDir] = [name, 'restored'].map((one) => join(hosts.directory, one));
      const status = await hosts.lockstep(['snapshot', 'status', file, '--output', 'json']);
      assert.equal(JSON.parse(status).keys, keys);
      await hosts.lockstep([
        'snapshot',
        'restore',
        file,
        '--data-dir',
        dataDir,
        '--bump-revision',
        '1',
      ]);
      for (const path of [file, dataDir]) rmSync(path, { recursive: true });
    }
    const member = hosts.cluster.member(1);
    await hosts.stop(member, 'kill');
    await runOffline(hosts, member.plan.dataDir, keys);
    await hosts.resume(member);
  },

  async 'catch-up'(hosts) {
    const member = hosts.cluster.member(2);
    await hosts.stop(member, 'stop');
    const compare = [{ key: btoa('missing'), target: 'VALUE', value: btoa('v'.repeat(1_000_000)) }];
    for (let count = 0; count < 40; count++)
      await hosts.send('/v3/kv/txn', { compare, success: [emptyDelete] });
    await hosts.resume(member);
    assert.match(member.program.stdout, /snapshot_installed/);
    assert.equal((await member.status()).keys, (await hosts.first.status()).keys);
  },

  async restart(hosts) {
    await hosts.stop(hosts.first, 'stop');
    await hosts.resume(hosts.first);
  },

  async delete(hosts, content) {
    await deleteAll(hosts, content);
    await hosts.settled();
    const member = hosts.cluster.member(1);
    await hosts.stop(member, 'kill');
    await runOffline(hosts, member.plan.dataDir, 0);
    await hosts.resume(member);
    await revokeLeases(hosts);
    await acceptsWrites(hosts);
  },

  async 'refill, delete and compact'(hosts, content) {
    await fill(hosts, content);
    await deleteAll(hosts, content);
    const { header } = await hosts.first.status();
    await hosts.send('/v1/kv.compact', { revision: header.revision });
    await revokeLeases(hosts);
    await acceptsWrites(hosts);
  },
};

/** Defines a test for each kind of content, which reports the peak memory of each step. */
export function testSize(mebibytes: number, kinds = mainKinds): void {
  for (const kind of kinds) {
    const name = `members with ${mebibytes} MiB survive a quota full of ${kind}`;
    test(name, withPrograms('etcdctl'), async (t) => {
      const hosts = new SmallHosts(mebibytes);
      t.after(() => hosts.close());
      await hosts.start();
      const { quotaBytes } = await hosts.first.status();
      assert.equal(Math.round(quotaBytes / 2 ** 20), quotas[mebibytes]);
      const peaks = [];
      for (const [step, run] of Object.entries(steps)) {
        await run(hosts, contents[kind]).catch((cause) => {
          throw new Error(`the step "${step}" failed: ${cause.message}`, { cause });
        });
        peaks.push(`${step} ${hosts.takePeak()}`);
      }
      const limit = hosts.commandHost.isReal ? 'cgroup' : 'heap limit';
      t.diagnostic(`peak MiB (${limit}): ${peaks.join('; ')}`);
    });
  }
}
