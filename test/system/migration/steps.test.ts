import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CompactedError, compare, Maintenance, op } from '@lockstep/client';
import {
  MigrationRun,
  MigrationSide,
  migrated,
} from '../../../server/test/support/migration-rig.ts';
import { TcpProxy } from '../../support/network/tcp-proxy.ts';

async function sides(t: Parameters<typeof MigrationSide.start>[0]) {
  return Promise.all([MigrationSide.start(t), MigrationSide.start(t)]);
}

async function assertAlike(one: MigrationSide, other: MigrationSide, prefix = 'app/') {
  assert.deepEqual(await other.content(prefix), await one.content(prefix));
}

test('a migration copies binary keys and values, and only keys under the prefix', async (t) => {
  const [source, target] = await sides(t);
  const all = Uint8Array.from({ length: 256 }, (_, byte) => byte);
  const key = (rest: Uint8Array) => Buffer.concat([Buffer.from('app/'), rest]);
  await source.client.put(key(all), all);
  await source.client.put(key(Uint8Array.of(0xff, 0xff)), '');
  await source.client.put('app/', 'the prefix itself');
  await source.client.put('apq', 'beside');
  await target.client.put('apq', 'its own');
  const { keys, changes } = await migrated(source, target);
  assert.deepEqual([keys, changes], [3, 3]);
  await assertAlike(source, target);
  assert.equal((await target.client.get('apq'))?.value, 'its own');
  assert.equal(
    (await target.client.range({ prefix: 'lockstep' })).count,
    0,
    'the migration deletes its internal keys',
  );
});

test('a migration with an empty prefix copies the whole store', async (t) => {
  const [source, target] = await sides(t);
  await source.client.put(Uint8Array.of(0), 'first');
  await source.client.put(Uint8Array.of(0xff, 0xff, 0xff), 'last');
  assert.equal((await migrated(source, target, { prefix: '' })).keys, 2);
  await assertAlike(source, target, '');
});

test('a migration copies thousands of keys and values of the largest size', async (t) => {
  const [source, target] = await sides(t);
  for (let first = 0; first < 2_000; first += 100) {
    const puts = Array.from({ length: 100 }, (_, at) => op.put(`app/${first + at}`, `${at}`));
    await source.client.txn({ success: puts });
  }
  const largest = 1_572_864 - 'app/large/0'.length;
  for (let at = 0; at < 6; at++) await source.client.put(`app/large/${at}`, 'x'.repeat(largest));
  assert.equal((await migrated(source, target)).keys, 2_006);
  await assertAlike(source, target);
});

test('after a migration, the target treats revisions of the source as compacted', async (t) => {
  const [source, target] = await sides(t);
  for (let at = 0; at < 50; at++) await source.client.put('app/a', `${at}`);
  const seen = (await source.client.put('app/a', 'last')).header.revision;
  await migrated(source, target);
  assert.ok((await new Maintenance(target.client).status()).header.revision > seen);
  await assert.rejects(async () => {
    for await (const _ of target.client.watch({ key: 'app/a', startRevision: seen + 1 })) break;
  }, CompactedError);
});

test("a migration raises the target's revision in growing steps if the source's revision grows quickly", async (t) => {
  const [source, target] = await sides(t);
  await source.client.put('app/a', '1');
  const run = new MigrationRun(source, target);
  await run.reported('caught up');
  const leads: number[] = [];
  for (let raise = 0; raise < 6; raise++) {
    const reported = run.events.length;
    const { raisedTo } = run;
    // Raises the revision as this many writes would.
    await source.client.compact(raisedTo, { advance: true });
    await run.reported('raised', reported);
    leads.push(run.raisedTo - raisedTo);
  }
  assert.deepEqual(leads, [20_000, 40_000, 80_000, 160_000, 160_000, 160_000]);
  await run.finish();
  await assertAlike(source, target);
});

test('a migration applies puts, deletes and transactions in order until its cut-over', async (t) => {
  const [source, target] = await sides(t);
  await source.client.put('app/old', 'goes');
  const run = new MigrationRun(source, target);
  await run.reported('caught up');
  await source.client.delete({ key: 'app/old' });
  for (let at = 0; at < 200; at++) await source.client.put(`app/${at % 7}`, `${at}`);
  const both = [op.put('app/x', '1'), op.put('app/y', '1'), op.delete({ key: 'app/0' })] as const;
  await source.client.txn({ compare: [compare.value('app/1', '=', '197')], success: both });
  const last = await source.client.put('app/x', '2');
  const { revision, keys } = await run.finish();
  assert.deepEqual([revision, keys], [last.header.revision, 8]);
  await assertAlike(source, target);
});

test('a migration compares both sides again if the source compacts revisions that were not copied', async (t) => {
  const [source, target] = await sides(t);
  await source.client.put('app/a', '1');
  await source.client.put('app/b', '1');
  const run = new MigrationRun(source, target);
  await run.reported('caught up');
  source.proxy.silence();
  await source.client.put('app/a', '2');
  await source.client.delete({ key: 'app/b' });
  const { header } = await source.client.put('app/c', '1');
  await source.client.compact(header.revision);
  source.proxy.cut();
  source.proxy.restore();
  await run.reported('again');
  assert.equal((await run.finish()).keys, 2);
  await assertAlike(source, target);
});

for (const name of ['source', 'target'] as const) {
  test(`a migration waits for a ${name} that is temporarily unreachable`, async (t) => {
    const [source, target] = await sides(t);
    await source.client.put('app/a', '1');
    const run = new MigrationRun(source, target);
    await run.reported('caught up');
    const { proxy } = name === 'source' ? source : target;
    proxy.silence();
    await source.client.put('app/a', '2');
    proxy.cut();
    proxy.restore();
    await source.client.put('app/b', '1');
    await run.finish();
    await assertAlike(source, target);
  });
}

test('a migration uses the next endpoint if the first does not answer', async (t) => {
  const [source, target] = await sides(t);
  await source.client.put('app/a', '1');
  const gone = await TcpProxy.start(source.proxy.address);
  t.after(() => gone.close());
  gone.silence();
  const endpoints = [gone.address, source.proxy.address];
  const { keys } = await migrated(source, target, { source: { endpoints, callTimeoutMs: 3_000 } });
  assert.equal(keys, 1);
});

test('a migration that was interrupted continues, and recognizes its own keys at the target', async (t) => {
  const [source, target] = await sides(t);
  for (let at = 0; at < 300; at++) await source.client.put(`app/${at}`, '1');
  const first = new MigrationRun(source, target);
  await first.reported('caught up');
  first.migration.stop();
  await assert.rejects(first.result, /interrupted; run it again to resume/);
  await source.client.delete({ key: 'app/7' });
  await source.client.put('app/8', '2');
  // The value is unchanged, but the key now has a lease.
  const { id: lease } = await source.client.leases.grant({ ttl: 600 });
  await source.client.put('app/9', '1', { lease });
  const second = new MigrationRun(source, target);
  const { keys, changes } = await second.finish();
  assert.deepEqual([keys, changes], [299, 3], 'only the difference was written');
  await assertAlike(source, target);
});

test('a migration stops if another migration writes the same keys', async (t) => {
  const [source, target] = await sides(t);
  await source.client.put('app/a', '1');
  const first = new MigrationRun(source, target);
  await first.reported('caught up');
  const second = new MigrationRun(source, target);
  await second.reported('caught up');
  await source.client.put('app/a', '2');
  const ends = await Promise.allSettled([first.finish(), second.finish()]);
  const reasons = ends.flatMap((end) => (end.status === 'rejected' ? [String(end.reason)] : []));
  assert.equal(reasons.length, 1, reasons.join('\n'));
  assert.match(reasons[0] ?? '', /another migration is writing the same keys to the target/);
  await assertAlike(source, target);
});
