/** What clients do when there is no better member to move to. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LiveCache } from '@lockstep/client';
import { faults } from './faults.ts';
import { Stage } from './stage.ts';

async function start(t, route, members = 3) {
  const stage = await Stage.start({ seed: 1, route, role: 'leader', members });
  t.after(() => stage.close());
  const client = stage.client();
  await stage.world.advanceUntil(client.put('flag', 'on'));
  const others = stage.world.members.slice(1);
  const loseQuorum = () => {
    for (const member of others) faults.killed.inject(stage, member);
  };
  return { stage, world: stage.world, client, others, loseQuorum };
}

for (const route of ['member list', '/readyz proxy', 'TCP proxy', 'gateway']) {
  test(`a cache stays stale without a quorum, warns once, and then catches up (${route})`, async (t) => {
    const { world, client, others, loseQuorum } = await start(t, route);
    const warnings = t.mock.method(process, 'emitWarning', () => {}).mock;
    const cache = await world.advanceUntil(LiveCache.open(client, 'flag'));
    loseQuorum();
    await world.advance(100_000);
    assert(cache.staleMs > 90_000, `stale for ${cache.staleMs} ms`);
    assert.equal(warnings.callCount(), 1);
    assert.match(String(warnings.calls[0].arguments[0]), /is stale.*the member has no leader/);
    for (const { host } of others) host.start();
    await world.advanceUntil(client.put('flag', 'off'));
    await world.advance(2_000);
    assert.deepEqual([cache.isStale, cache.get('flag').value], [false, 'off']);
  });

  test(`a lone survivor keeps its clients and serves serializable reads (${route})`, async (t) => {
    const { stage, world, client, loseQuorum } = await start(t, route);
    loseQuorum();
    const { dials } = stage;
    for (let left = 120; left > 0; left--) {
      const read = client.get('flag', { serializable: true, timeoutMs: 100 });
      assert.equal((await world.advanceUntil(read)).value, 'on');
      await world.advance(500);
    }
    const probesMax = route === 'member list' ? 45 : 21;
    assert(stage.dials - dials <= probesMax, `${stage.dials - dials} probes in a minute`);
  });
}

test('a cache stays stale on a member that restarts without a quorum', async (t) => {
  const { stage, world, client, loseQuorum } = await start(t, 'member list');
  const cache = await world.advanceUntil(LiveCache.open(client, 'flag'));
  loseQuorum();
  stage.first.host.kill();
  stage.first.host.start();
  await world.advance(10_000);
  assert(cache.staleMs > 9_900, `stale for ${cache.staleMs} ms`);
});

for (const members of [1, 3]) {
  test(`calls fail immediately if every member of ${members} is corrupt`, async (t) => {
    const { stage, world, client } = await start(t, 'member list', members);
    for (const member of world.members) faults.corrupt.inject(stage, member);
    await world.advance(100);
    const [{ now }, { dials }] = [world, stage];
    for (let left = 20; left > 0; left--)
      await assert.rejects(world.advanceUntil(client.put('a', '1')), { code: 'corrupt' });
    assert(world.now - now < 100);
    assert.equal(stage.dials - dials, 3);
  });
}

test('a watch waits on a corrupt member until its proxy offers another one', async (t) => {
  const { stage, world } = await start(t, 'member list');
  const { dial } = world.clientOptions();
  let target = stage.first;
  const client = world.client(0, {
    endpoints: 'proxy:1',
    learnEndpoints: false,
    dial: (url, handler) => dial(url.replace('proxy:1', target.host.address), handler),
  });
  const watch = client.watch({ key: 'flag' });
  await world.advanceUntil(watch.ready());
  faults.corrupt.inject(stage, stage.first);
  await world.advance(3_000);
  await world.advanceUntil(stage.bystander().put('flag', 'off'));
  target = world.members[1];
  const { value: event } = await world.advanceUntil(watch[Symbol.asyncIterator]().next());
  assert.equal(event.value, 'off');
});
