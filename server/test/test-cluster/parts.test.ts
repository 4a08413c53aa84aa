import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { LockstepError, Maintenance, type TransportHandler } from '@lockstep/client';
import { createTestCluster, type TestCluster, type TestMember } from '@lockstep/server/testing';
import { files, read } from '../../../test/lint/sources.ts';
import { runScript } from '../../../test/support/processes/script-process.ts';
import { openDirectory, type Recovered } from '../../src/member/bootstrap.ts';
import { readDataDirectory } from '../../src/storage/data-directory.ts';

/**
 * Checks that the simulated cluster runs the production code of a member, which tests with this
 * cluster rely on.
 */

async function start(t: TestContext, members: number): Promise<[TestCluster, TestMember]> {
  const cluster = await createTestCluster({ members });
  t.after(() => cluster.close());
  const { leader } = cluster;
  assert.ok(leader !== undefined);
  return [cluster, leader];
}

test('a put is written and synced before it is acknowledged, and survives power failures', async (t) => {
  const [cluster, only] = await start(t, 1);
  const client = cluster.client();
  await client.put('warm', '1');
  const before = { ...only.disk.counts };
  await client.put('a', 'value that must survive');
  assert.ok(only.disk.counts.writtenBytes > before.writtenBytes, 'written');
  assert.ok(only.disk.counts.syncs > before.syncs, 'synced');
  for (let round = 0; round < 10; round++) {
    only.kill();
    only.restart();
    const found = await cluster.advanceUntil(client.get('a', { timeoutMs: 30_000 }));
    assert.equal(found?.value, 'value that must survive');
  }
});

test('a simulated member writes a regular data directory', async (t) => {
  const [cluster, only] = await start(t, 1);
  await cluster.client().put('a', '1');
  const { disk } = only;
  assert.ok(
    disk.list().some((name) => name.startsWith('wal-')),
    disk.list().join(),
  );
  await cluster.stop(only.name);
  const found = readDataDirectory(disk);
  assert.ok(found?.complete);
  const { identity } = found;
  assert.equal(identity.name, only.name);
  const recovered = await new Promise<Recovered>((resolve, reject) => {
    const options = {
      identity,
      members: [],
      founding: true,
      segmentBytes: 256 * 1024,
      monotonicMs: () => 0,
      walFailed: reject,
    };
    openDirectory(disk, options, (error, read) =>
      read === undefined ? reject(error) : resolve(read),
    );
  });
  assert.ok(recovered.raft.entries.length > 0);
});

test("a kill may lose unsynced data, and closes the member's links immediately", async (t) => {
  const kept = new Set<boolean>();
  for (let seed = 1; seed <= 12; seed++) {
    const cluster = await createTestCluster({ members: 3, seed });
    t.after(() => cluster.close());
    const { leader } = cluster;
    const victim = cluster.members.find((member) => member !== leader);
    assert.ok(leader !== undefined && victim !== undefined);
    const file = victim.disk.open('unsynced', 'create');
    await new Promise<void>((resolve) => file.write(0, new Uint8Array(10), () => resolve()));
    const client = cluster.client({ endpoints: leader.address, learnEndpoints: false });
    assert.deepEqual((await new Maintenance(client).status()).errors, []);
    victim.kill();
    kept.add(victim.disk.list().includes('unsynced'));
    assert.throws(() => file.size(), /not open/);
    const { errors } = await new Maintenance(client).status();
    assert.equal(errors.length, 1, `errors of the leader: ${errors.join('; ')}`);
  }
  assert.deepEqual([...kept].sort(), [false, true]);
});

test('a failed sync stops the member, and its write is not acknowledged', async (t) => {
  const [cluster, only] = await start(t, 1);
  const client = cluster.client();
  await client.put('warm', '1');
  only.disk.failNext('sync', /^wal-/);
  const refused = assert.rejects(client.put('a', '1'), LockstepError);
  await cluster.advance(10_000);
  await refused;
  assert.equal(only.isUp, false);
  assert.match(`${only.stoppedBy?.message}`, /sync failed/);
});

test('a simulated connection checks frames like a real one', async (t) => {
  const [cluster, only] = await start(t, 1);
  const frames: string[] = [];
  const handler: TransportHandler = {
    opened: () => connection.send(['{"jsonrpc":', '{"jsonrpc":"2.0","id":1,"method":"kv.putt"}']),
    frame: (frame) => frames.push(frame),
    alive: () => {},
    closed: () => {},
  };
  const connection = cluster.clientOptions().dial(`ws://${only.address}/v1/ws`, handler);
  await cluster.advance(1);
  const [malformed, unknown] = frames.filter((frame) => frame.includes('"error"'));
  assert.equal(JSON.parse(malformed ?? '{}').error.code, -32700);
  assert.match(JSON.parse(unknown ?? '{}').error.message, /kv\.putt.*kv\.put/);
});

test('the simulated cluster imports the production modules', () => {
  const own = files.filter((file) => /^server\/testing\/[a-z-]+\.ts$/.test(file));
  const sources = own.map(read).join('\n');
  for (const part of [
    '../src/member/member.ts',
    '../src/member/store.ts',
    '../src/member/bootstrap.ts',
    '../src/start/member-options.ts',
    '../src/service/service.ts',
    '../src/api/json/ws/protocol-connection.ts',
    '../src/config/config.ts',
  ]) {
    assert.ok(sources.includes(`from '${part}'`), part);
  }
});

test('the example in the guide is the one that is tested', () => {
  const example = read('server/testing/example.test.ts').replaceAll("'@lockstep/", "'lockstep/");
  const guide = read('docs/guide/testing-your-code.md');
  assert.ok(guide.includes(`\`\`\`ts\n${example}\`\`\``), 'the guide has a different example');
});

test('a process exits after its clusters are closed, even with pending calls', async (t) => {
  const script = `
    import { createTestCluster } from '@lockstep/server/testing';
    const cluster = await createTestCluster({ members: 3 });
    const client = cluster.client();
    const watch = client.watch({ prefix: '' });
    watch.ready().catch(() => {});
    await client.put('a', '0');
    cluster.partition('a');
    cluster.cutClients();
    const ends = [client.put('a', '1'), cluster.advance(1e9)].map((end) => end.catch(String));
    await new Promise((resolve) => cluster.clock.after(1_000, resolve));
    await cluster.close();
    console.log((await Promise.all(ends)).join('\\n'));
    const active = () => process.getActiveResourcesInfo().filter((name) => !/Pipe|TTY/.test(name));
    setImmediate(() => console.log(active().join()));`;
  const { code, out, err } = await runScript(t, script);
  assert.equal(err, '');
  assert.equal(code, 0);
  const [put, advance, active] = out.split('\n');
  assert.match(`${put}`, /^AmbiguousError: /);
  assert.equal(advance, 'Error: cannot advance time because the cluster is closed');
  assert.equal(active, '');
});

test('close does not wait for a client that is being closed', async () => {
  const cluster = await createTestCluster();
  const client = cluster.client();
  await client.put('a', '0');
  cluster.pause('a');
  client.put('a', '1').catch(() => {});
  client.close({ drainMs: 10_000 });
  await cluster.close();
});
