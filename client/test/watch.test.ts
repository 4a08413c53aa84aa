import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client, WatchCompactedError } from '@lockstep/client';
import { formatNotification, limits } from '@lockstep/client/internal/protocol';
import { createTestCluster } from '@lockstep/server/testing';
import { openApis } from '../../test/support/members/apis.ts';
import {
  connect,
  iterate,
  startMember,
  startPair,
  take,
} from '../../test/support/members/clients.ts';
import { FakeClock } from './support/fake-clock.ts';

test('a watch delivers all events in order, one batch per revision', async (t) => {
  const client = connect(t, await startMember(t));
  const watch = client.watch({ prefix: 'a/', prevKv: true });
  assert.equal(await watch.ready(), 2);
  await client.put('a/1', 'x');
  await client.put('b', 'elsewhere');
  await client.put('a/2', 'y');
  await client.delete({ prefix: 'a/' });
  const batches = watch.batches();
  const seen: unknown[] = [];
  for (let count = 0; count < 3; count++) {
    const { value } = await batches.next();
    assert.ok(value);
    seen.push([value.revision, value.events.map((e) => [e.type, e.kv.key, e.prevKv?.value])]);
  }
  assert.deepEqual(seen, [
    [2, [['put', 'a/1', undefined]]],
    [4, [['put', 'a/2', undefined]]],
    [
      5,
      [
        ['delete', 'a/1', 'x'],
        ['delete', 'a/2', 'y'],
      ],
    ],
  ]);
});

test('a duplicated event is delivered once', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  const watch = client.watch({ key: 'a' });
  await watch.ready();
  const watchId = Number(member.seenOf('watch.create')[0]?.params.watchId);
  member.put('a', '1');
  const kv = { key: 'a', value: '1', createRevision: 2, modRevision: 2, version: 1 };
  const params = { watchIds: [watchId], revision: 2, events: [{ type: 'put' as const, kv }] };
  member.sendRaw(formatNotification('watch.events', params));
  member.put('a', '2');
  assert.deepEqual(await take(iterate(watch), 2), ['put a=1@2', 'put a=2@3']);
});

test('a watch with startRevision delivers the events since that revision', async (t) => {
  const client = connect(t, await startMember(t));
  const { header } = await client.put('a', '1');
  await client.put('a', '2');
  const watch = client.watch({ key: 'a', startRevision: header.revision });
  assert.deepEqual(await take(iterate(watch), 2), ['put a=1@2', 'put a=2@3']);
});

test('a watch continues after a lost connection without gaps or duplicates', async (t) => {
  const [one, two] = await startPair(t);
  const client = connect(t, [one, two]);
  const watch = client.watch({ prefix: '' });
  const events = iterate(watch);
  await watch.ready();
  one.put('a', '1');
  assert.deepEqual(await take(events, 1), ['put a=1@2']);
  await one.refuse();
  one.put('a', '2');
  one.put('a', '3');
  assert.deepEqual(await take(events, 2), ['put a=2@3', 'put a=3@4']);
  assert.equal(two.seenOf('watch.create')[0]?.params.startRevision, 3);
});

test('a watch that has received no events resumes at its start revision', async (t) => {
  const [one, two] = await startPair(t);
  const client = connect(t, [one, two]);
  const watch = client.watch({ prefix: '' });
  await watch.ready();
  await one.refuse();
  one.put('a', '1');
  assert.deepEqual(await take(iterate(watch), 1), ['put a=1@2']);
});

test('a watch resumes after the member has ended it', async (t) => {
  for (const reason of ['no_leader', 'server_stopped', 'slow_consumer'] as const) {
    const [one] = await startPair(t);
    const clock = new FakeClock();
    const client = connect(t, one, { clock });
    const watch = client.watch({ prefix: 'a' });
    await watch.ready();
    one.put('b', '1');
    one.endWatches(reason);
    const created = one.next('watch.create');
    // After a round trip, the end of the watch has arrived.
    await client.get('a');
    clock.advance(1_000);
    assert.equal((await created).params.startRevision, 3);
    one.put('a', reason);
    assert.deepEqual(await take(iterate(watch), 1), [`put a=${reason}@3`]);
  }
});

test('a watch whose next revision was compacted rejects with the revision to resume from', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  member.compact(7);
  const late = client.watch({ prefix: '', startRevision: 3 });
  await assert.rejects(late.ready(), WatchCompactedError);
  await assert.rejects(take(iterate(late), 1), (error) => {
    assert.ok(error instanceof WatchCompactedError);
    assert.deepEqual(
      [error.code, error.compactRevision, error.resumeRevision],
      ['compacted', 7, 7],
    );
    return true;
  });
  const running = client.watch({ prefix: '', startRevision: 8 });
  await running.ready();
  member.endWatches('compacted');
  await assert.rejects(take(iterate(running), 1), WatchCompactedError);
});

test('a watch with a slow consumer is paused on the member and misses nothing', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  const watch = client.watch({ prefix: '', bufferBytes: 600 });
  await watch.ready();
  const canceled = member.next('watch.cancel');
  for (let count = 0; count < 50; count++) member.put('a', String(count));
  await canceled;
  const events = await take(iterate(watch), 50);
  assert.deepEqual(
    events,
    Array.from({ length: 50 }, (_, at) => `put a=${at}@${at + 2}`),
  );
  assert.ok(member.seenOf('watch.create').length > 1);
});

test("close() ends a watch without an error, and an aborted signal ends it with the signal's reason", async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  const watch = client.watch({ prefix: '' });
  await watch.ready();
  const canceled = member.next('watch.cancel');
  const rest = take(iterate(watch), 1);
  watch.close();
  assert.deepEqual(await rest, []);
  await canceled;
  const abort = new AbortController();
  const aborted = client.watch({ prefix: '', signal: abort.signal });
  await aborted.ready();
  abort.abort(new Error('enough'));
  await assert.rejects(take(iterate(aborted), 1), /enough/);
});

test('leaving the loop over a watch cancels the watch on the member', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  const watch = client.watch({ prefix: '' });
  await watch.ready();
  const canceled = member.next('watch.cancel');
  member.put('a', '1');
  for await (const event of watch) {
    assert.equal(event.kv.key, 'a');
    break;
  }
  await canceled;
});

test('a watch of overlapping selectors delivers an event once, and applies its filters', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  const both = client.watch({ ranges: [{ prefix: 'a' }, 'a/1', { key: 'b', rangeEnd: 'c' }] });
  const deletes = client.watch({ prefix: '', noPut: true });
  const puts = client.watch({ prefix: '', noDelete: true, keysOnly: true });
  await Promise.all([both.ready(), deletes.ready(), puts.ready()]);
  member.put('a/1', 'x');
  member.put('z', 'x');
  member.delete({ key: 'a/1' });
  member.put('b', 'y');
  assert.deepEqual(await take(iterate(both), 3), ['put a/1=x@2', 'delete a/1=@4', 'put b=y@5']);
  assert.deepEqual(await take(iterate(deletes), 1), ['delete a/1=@4']);
  assert.deepEqual(await take(iterate(puts), 3), ['put a/1=@2', 'put z=@3', 'put b=@5']);
  assert.throws(() => client.watch({ ranges: [] }), /at least one/);
});

test('the fragments of a revision are delivered as one batch', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  const watch = client.watch({ prefix: '' });
  await watch.ready();
  assert.equal(member.seenOf('watch.create')[0]?.params.fragment, true);
  // Two of these values fill a fragment.
  member.putAll(['k0', 'k1', 'k2', 'k3', 'k4'], 'v'.repeat(limits.chunkBytesMax / 2));
  member.put('k5', '');
  const batches = watch.batches();
  const sizes: unknown[] = [];
  for (let count = 0; count < 2; count++) {
    const { value } = await batches.next();
    sizes.push([value?.revision, value?.events.length]);
  }
  assert.deepEqual(sizes, [
    [2, 5],
    [3, 1],
  ]);
});

test('a revision whose last fragment was lost is delivered completely after a reconnect', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  const watch = client.watch({ prefix: '' });
  await watch.ready();
  const watchId = Number(member.seenOf('watch.create')[0]?.params.watchId);
  const kv = { key: 'k0', value: '', createRevision: 2, modRevision: 2, version: 1 };
  const params = { watchIds: [watchId], revision: 2, events: [{ type: 'put' as const, kv }] };
  member.sendRaw(formatNotification('watch.events', { ...params, fragment: true }));
  await client.get('a');
  const again = member.next('watch.create');
  member.cut();
  assert.equal((await again).params.startRevision, 2);
  member.putAll(['k0', 'k1', 'k2'], '');
  const { value } = await watch.batches().next();
  assert.deepEqual(
    value?.events.map((event) => event.kv.key),
    ['k0', 'k1', 'k2'],
  );
});

test('a client reconnects when a member omits the last fragment of a revision', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  const watch = client.watch({ prefix: '' });
  await watch.ready();
  const watchId = Number(member.seenOf('watch.create')[0]?.params.watchId);
  const again = member.next('watch.create');
  for (const revision of [5, 6]) {
    const params = { watchIds: [watchId], revision, events: [], fragment: true };
    member.sendRaw(formatNotification('watch.events', params));
  }
  assert.equal((await again).params.startRevision, 2);
});

test('an idle watch resumes after the last progress mark', async (t) => {
  const [one, two] = await startPair(t);
  const client = connect(t, [one, two]);
  const watch = client.watch({ prefix: 'a', progressNotify: true });
  const items = watch.items();
  await watch.ready();
  one.put('a', '1');
  one.put('b', '1');
  one.progress();
  const told = [await items.next(), await items.next(), await items.next()];
  await one.refuse();
  one.put('a', '2');
  told.push(await items.next());
  assert.deepEqual(
    told.map(({ value }) => value && `${value.type} ${value.revision}`),
    ['synced 1', 'events 2', 'progress 3', 'events 4'],
  );
  assert.equal(two.seenOf('watch.create')[0]?.params.startRevision, 4);
});

test('an idle watch resumes at the latest revision, also without progress marks', async (t) => {
  const [one, two] = await startPair(t);
  const client = connect(t, [one, two]);
  const watch = client.watch({ prefix: 'a' });
  const items = watch.items();
  await watch.ready();
  one.put('a', '1');
  assert.equal((await items.next()).value?.type, 'synced');
  assert.equal((await items.next()).value?.revision, 2);
  const waiting = items.next();
  one.put('b', '1');
  one.progress();
  await client.get('a');
  assert.equal(watch.resumeToken, '77:3');
  await one.refuse();
  two.compact(3);
  two.put('a', '2');
  const { value } = await waiting;
  assert.deepEqual([value?.type, value?.revision], ['events', 4]);
  assert.equal(two.seenOf('watch.create')[0]?.params.startRevision, 4);
  assert.equal(watch.resumeToken, '77:3', 'revision 4 is not yet processed');
});

test('an idle watch continues after a compaction and a restart of its member', async () => {
  for (const how of ['kill', 'stop'] as const) {
    await using cluster = await createTestCluster({ members: 1 });
    const [{ name } = { name: '' }] = cluster.members;
    const client = cluster.client();
    const watch = client.watch({ prefix: 'config/' });
    const events = iterate(watch);
    await watch.ready();
    await client.put('config/color', 'red');
    assert.equal((await take(events, 1)).length, 1);
    const other = cluster.client();
    for (const value of ['1', '2', '3']) await other.put('metrics/x', value);
    const { revision } = (await other.put('metrics/x', '4')).header;
    await other.compact(revision);
    await cluster[how](name);
    cluster.restart(name);
    await cluster.advanceUntil(client.put('config/color', 'blue'));
    assert.deepEqual(await cluster.advanceUntil(take(events, 1)), [
      `put config/color=blue@${revision + 1}`,
    ]);
  }
});

test('requestProgress() resolves with a revision up to which all events have been received', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  const watch = client.watch({ prefix: 'a' });
  member.put('b', '1');
  assert.equal(await watch.requestProgress(), 2);
  const again = member.next('watch.create');
  member.cut();
  assert.equal((await again).params.startRevision, 3);
  member.hold();
  const lost = assert.rejects(watch.requestProgress(), { code: 'unavailable' });
  member.cut();
  await lost;
  watch.close();
  await assert.rejects(watch.requestProgress(), { code: 'closed' });
});

test('an event arrives although JSON makes both of its values six times as large', async (t) => {
  const { apis } = await openApis(t);
  const client = new Client({ endpoints: apis.address, callTimeoutMs: 30_000 });
  t.after(() => client.close());
  const put = () =>
    fetch(`http://${apis.address}/v1/kv/big`, { method: 'PUT', body: new Uint8Array(1_500_000) });
  await put();
  const watch = client.watch({ key: 'big', prevKv: true });
  await watch.ready();
  await put();
  // The response follows the event on the same connection.
  await client.get('other');
  const { value: event } = await watch[Symbol.asyncIterator]().next();
  assert.deepEqual([event?.kv.value.length, event?.prevKv?.value.length], [1_500_000, 1_500_000]);
});
