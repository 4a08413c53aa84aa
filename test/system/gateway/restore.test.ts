/** An etcd that is restored from a snapshot behind running gateways, and keeps its cluster id. */

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Client, LiveCache } from '@lockstep/client';
import { EtcdProcess, noEtcd as skip } from '../../support/etcd/etcd-process.ts';
import { gatewaysTo, startGateways } from '../../support/gateways/gateways.ts';
import { freePorts } from '../../support/network/ports.ts';
import { http, temporaryDirectory, until } from '../../support/processes/processes.ts';

async function scene(t: TestContext) {
  const { members: etcd, gateways, endpoints } = await startGateways(t, { gateways: 2 });
  const [member] = etcd;
  assert.ok(member !== undefined);
  const direct = (...args: string[]): string => {
    const all = ['--endpoints', member.address, ...args];
    return spawnSync('etcdctl', all, {
      env: { ...process.env, ETCDCTL_API: '3' },
    }).stdout.toString();
  };
  const follow = async (endpoint: string) => {
    const client = new Client({ endpoints: [endpoint], learnEndpoints: false });
    t.after(() => client.close({ drainMs: 0 }));
    return { client, cache: await LiveCache.open(client, { prefix: 'cfg' }) };
  };
  return { member, gateways, endpoints, direct, follow };
}

async function clusterIdOf(endpoint: string): Promise<string | undefined> {
  const { body } = await http(endpoint, '/v1/kv.range', { method: 'POST', body: '{"key":"cfg"}' });
  return /"clusterId":"(\d+)"/.exec(body)?.[1];
}

for (const { title, writes } of [
  { title: 'with a lower revision', writes: 0 },
  { title: 'with new writes that have passed the old revision', writes: 30 },
]) {
  test(`caches and watches begin anew after a restore ${title}`, { skip }, async (t) => {
    const { member, gateways, endpoints, direct, follow } = await scene(t);
    const [{ cache, client }, other] = await Promise.all(
      endpoints.map((endpoint) => follow(endpoint)),
    );
    assert.ok(cache && client && other);
    await client.put('cfg', 'first');
    const file = join(temporaryDirectory(), 'snapshot');
    await member.save(file);
    for (let lost = 0; lost < 8; lost++) direct('put', 'cfg', `lost ${lost}`);
    direct('put', 'cfg-lost', 'x');
    await until('the caches follow', () => cache.size === 2 && other.cache.size === 2, member);

    const [address = ''] = endpoints;
    const watch = spawn('etcdctl', ['--endpoints', address, 'watch', 'cfg'], {
      env: { ...process.env, ETCDCTL_API: '3' },
    });
    let printed = '';
    for (const output of [watch.stdout, watch.stderr]) {
      output.on('data', (text: Buffer) => {
        printed += text.toString();
      });
    }
    const ended = new Promise((resolve) => watch.once('exit', resolve));
    t.after(() => watch.kill());
    const isWatched = () => {
      direct('put', 'cfg', 'lost');
      return printed !== '';
    };
    await until('etcdctl watches', isWatched, member);

    for (const gateway of gateways) gateway.pause();
    await member.kill();
    await member.restore(file);
    await member.run();
    for (let write = 0; write < writes; write++) direct('put', 'cfg', `new ${write}`);
    for (const gateway of gateways) gateway.resume();

    direct('put', 'cfg', 'now');
    const [gateway] = gateways;
    for (const followed of [cache, other.cache]) {
      const isCurrent = () =>
        followed.get('cfg')?.value === 'now' && followed.size === 1 && !followed.isStale;
      await until('the cache has the restored keys', isCurrent, gateway ?? member);
    }
    const late = await follow(endpoints[1] ?? '');
    assert.equal(late.cache.get('cfg')?.value, 'now');
    direct('put', 'cfg', 'later');
    await until('all follow', () => late.cache.get('cfg')?.value === 'later', gateway ?? member);
    await until('the old cache follows', () => cache.get('cfg')?.value === 'later', member);
    await gateways[1]?.kill();
    gateways[1]?.start();
    const haveSameId = async () => {
      const [one, restarted] = await Promise.all(endpoints.map(clusterIdOf));
      return one !== undefined && one === restarted;
    };
    await until('a gateway that starts later shows the same cluster id', haveSameId, gateways[1]);
    await ended;
    assert.match(printed, /compacted/, 'a watch of etcdctl does not wait for the lost revisions');
  });
}

test('the first write after a restore is not confirmed as part of the old history', {
  skip,
}, async (t) => {
  const { member, gateways, endpoints } = await scene(t);
  const [address = ''] = endpoints;
  const file = join(temporaryDirectory(), 'snapshot');
  await member.save(file);
  const put = () =>
    http(address, '/v1/kv.put', { method: 'POST', body: '{"key":"cfg","value":""}' });
  for (let lost = 0; lost < 20; lost++) await put();
  const before = await clusterIdOf(address);
  gateways[0]?.pause();
  await member.kill();
  await member.restore(file);
  await member.run();
  const early = Array.from({ length: 5 }, () => put().catch(() => undefined));
  gateways[0]?.resume();
  const later = await until('a write succeeds', async () => {
    const answer = await put();
    return answer.status === 200 && answer;
  });
  for (const answer of [...(await Promise.all(early)), later])
    assert.doesNotMatch(answer?.body ?? '', new RegExp(`"clusterId":"${before}"`));
});

test('a cache notices a restore during which its gateway was restarted', { skip }, async (t) => {
  const { member, gateways, direct, follow } = await scene(t);
  const [gateway, other] = gateways;
  await other.kill();
  const file = join(temporaryDirectory(), 'snapshot');
  await member.save(file);
  const { cache } = await follow(gateway.address);
  direct('put', 'cfg', 'lost');
  const before = await until('the cache follows', () => cache.get('cfg'));
  const restart = async (meanwhile: () => Promise<void>): Promise<void> => {
    await gateway.kill();
    await until('the cache is stale', () => cache.isStale);
    await meanwhile();
    await gateway.run();
    await until('the cache is served', () => !cache.isStale, gateway);
  };
  await restart(async () => {});
  assert.equal(cache.get('cfg'), before, 'a restart alone changes nothing');
  await restart(async () => {
    await member.kill();
    await member.restore(file);
    await member.run();
    for (const key of ['cfg', 'a', 'b']) direct('put', key, 'new');
  });
  assert.equal(cache.get('cfg')?.modRevision, before.modRevision);
  assert.equal(cache.get('cfg')?.value, 'new');
});

test('a gateway follows a new cluster although one address stays down', { skip }, async (t) => {
  const [client, peer, dead] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const start = async (token: string): Promise<EtcdProcess> => {
    const plan = {
      name: 'a',
      client,
      peer,
      peerAdvertise: peer,
      initialCluster: `a=http://${peer}`,
    };
    const flags = ['--initial-cluster-token', token];
    const etcd = new EtcdProcess({ ...plan, directory: join(temporaryDirectory(), 'a'), flags });
    t.after(() => etcd.kill());
    await etcd.run();
    return etcd;
  };
  const first = await start('first');
  const [gateway] = (await gatewaysTo(t, [client, dead], 1)).gateways;
  const before = await clusterIdOf(gateway.address);
  await first.kill();
  await start('second');
  const after = await until('the gateway serves', () => clusterIdOf(gateway.address), gateway);
  assert.notEqual(after, before);
});
