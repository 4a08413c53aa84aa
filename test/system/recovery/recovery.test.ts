import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { Client, CompactedError, Members } from '@lockstep/client';
import { until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { commandsOf } from '../manual/blocks.ts';
import { pairs, readAll, serveRestored, typeCommand } from '../support/backups.ts';

test('one member continues with all its data after a lost quorum, and the old members cannot rejoin', async (t) => {
  const cluster = await startCluster(t, 3);
  await using client = new Client({ endpoints: cluster.endpoints });
  const lease = await client.leases.grant({ ttl: 600 });
  for (let at = 0; at < 50; at++) await client.put(`key/${String(at).padStart(2, '0')}`, `${at}`);
  await client.put('leased', '1', { lease: lease.id });
  await cluster.caughtUp();
  const before = await readAll(cluster.endpoints);
  const { leader } = await cluster.leader();
  const [one, other] = cluster.others(leader);
  assert.ok(one !== undefined && other !== undefined);
  const [look = '', confirm = ''] = commandsOf(
    'docs/operate/recovery.md: Rebuild from a surviving member',
  );
  const place = dirname(one.plan.dataDir);
  const typed = { './a': `./${one.name}` };
  const running = await typeCommand(confirm, place, typed);
  assert.equal(running.code, 1);
  assert.match(running.stderr, /is in use by another member/);
  await leader.kill();
  await one.kill();
  await other.kill();

  const looked = await typeCommand(look, place, typed);
  assert.equal(looked.code, 1);
  assert.match(
    looked.stdout,
    new RegExp(
      `Member "${one.name}" \\(cluster members: a, b, c\\) has 51 keys at revision ${before.header.revision}`,
    ),
  );
  assert.match(looked.stdout, /Add --yes/);
  const kept = join(one.plan.dataDir, 'old');
  assert.equal(existsSync(kept), false);
  const confirmed = await typeCommand(confirm, place, typed);
  assert.deepEqual([confirmed.code, confirmed.stderr], [0, '']);
  assert.ok(existsSync(kept));

  const alone = serveRestored(one.plan, one.plan.dataDir);
  t.after(() => alone.kill());
  alone.start();
  await alone.ready();
  const after = await readAll(alone.address);
  assert.deepEqual(pairs(after), pairs(before));
  assert.ok(after.header.revision >= before.header.revision + 1_000_000_000);
  assert.notEqual(after.header.clusterId, before.header.clusterId);
  await using next = new Client({ endpoints: alone.address });
  assert.deepEqual((await next.leases.timeToLive(lease.id, { keys: true }))?.keys, ['leased']);
  await assert.rejects(async () => {
    const startRevision = before.header.revision + 1;
    for await (const _ of next.watch({ prefix: '', startRevision })) assert.fail('an event');
  }, CompactedError);
  await next.put('goes', 'on');
  assert.deepEqual(
    (await new Members(next).list({ serializable: true })).map(({ name }) => name),
    [one.name],
  );

  other.start();
  leader.start();
  for (const old of [other, leader]) {
    await old.program.said(/has data from a cluster that has been replaced/);
    await until('the old member has exited', () => !old.isRunning);
  }
  assert.equal((await alone.status()).leaderId, (await alone.status()).header.memberId);
  assert.equal((await next.get('goes'))?.value, 'on');
  // The new cluster id must survive a restart.
  await alone.stop();
  alone.start();
  await alone.ready();
  assert.equal((await readAll(alone.address)).header.clusterId, after.header.clusterId);
});
