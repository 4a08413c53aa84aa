import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  ClosedError,
  codecs,
  DeadlineError,
  type DecodeError,
  InvalidError,
  LiveCache,
  Space,
  UnavailableError,
} from '@lockstep/client';
import { LiveDocument } from '@lockstep/config';
import { createTestCluster } from '@lockstep/server/testing';
import { connect, startMember } from '../../test/support/members/clients.ts';
import type { FakeMember } from '../../test/support/members/fake-member.ts';
import { noUnhandledRejections } from '../../test/support/unhandled.ts';
import { warningsOf } from '../../test/support/warnings.ts';
import { FakeClock } from './support/fake-clock.ts';

async function open(
  t: TestContext,
): Promise<{ member: FakeMember; cache: LiveCache; clock: FakeClock }> {
  const member = await startMember(t);
  for (const key of ['a/1', 'a/2', 'b']) member.put(key, '1');
  const clock = new FakeClock();
  const cache = await LiveCache.open(connect(t, member, { clock }), { prefix: 'a/' });
  return { member, cache, clock };
}

test('a cache contains its range and follows changes', async (t) => {
  const { member, cache } = await open(t);
  assert.deepEqual([cache.size, cache.revision, cache.get('a/1')?.value], [2, 4, '1']);
  assert.deepEqual([cache.has('b'), cache.isStale], [false, false]);
  member.put('a/1', '2');
  member.delete({ key: 'a/2' });
  await cache.waitFor(6);
  assert.deepEqual(
    [...cache.entries()].map(({ key, value }) => `${key}=${value}`),
    ['a/1=2'],
  );
});

test('defaults fill the keys that the range does not have', async (t) => {
  const member = await startMember(t);
  member.put('common/color', 'blue');
  member.put('common/size', '1');
  member.put('web/color', 'red');
  const web = new Space(connect(t, member), 'web/', codecs.text);
  const live = await LiveCache.open(web, { prefix: '' }, { defaults: 'common/' });
  const values = async (): Promise<string[]> => {
    await live.waitFor(member.store.revision);
    return [...live.entries()].map(({ key, value }) => `${key}=${value}`).sort();
  };
  assert.deepEqual(await values(), ['color=red', 'size=1']);
  assert.equal(live.get('web/size')?.value, '1');
  member.delete({ key: 'web/color' });
  member.put('common/size', '2');
  assert.deepEqual(await values(), ['color=blue', 'size=2']);
  member.put('web/size', '3');
  member.put('common/size', '4');
  member.put('common/color', 'green');
  assert.deepEqual(await values(), ['color=green', 'size=3']);
  member.delete({ key: 'common/size' });
  member.delete({ key: 'common/color' });
  assert.deepEqual(await values(), ['size=3']);
  member.delete({ key: 'web/size' });
  assert.deepEqual(await values(), []);
  const client = connect(t, member);
  for (const [range, defaults] of [
    [{ prefix: 'a/' }, 'a/b/'],
    [{ prefix: 'a/b/' }, 'a/'],
    ['a', 'b/'],
  ] as const) {
    await assert.rejects(LiveCache.open(client, range, { defaults }), InvalidError);
  }
});

test('subscribe() reports each revision with changes once, and entries stay the same objects', async (t) => {
  const { member, cache } = await open(t);
  const seen: (string | undefined)[] = [];
  const kept = cache.get('a/2');
  const { subscribe } = cache; // React calls it without the cache.
  const stop = subscribe(() => seen.push(cache.get('a/1')?.value));
  const others = subscribe(() => seen.push('other'));
  others();
  member.put('a/1', '2');
  member.put('b', '2');
  member.put('a/1', '3');
  await cache.waitFor(7);
  assert.deepEqual(seen, ['2', '3']);
  assert.equal(cache.get('a/2'), kept);
  stop();
  member.put('a/1', '4');
  await cache.waitFor(8);
  assert.equal(seen.length, 2);
  subscribe(() => seen.push(cache.isStale ? 'stale' : 'current'));
  cache.close();
  assert.equal(seen.at(-1), 'stale');
});

test('LiveCache.open() resolves only when the whole range has been read', async (t) => {
  const member = await startMember(t);
  for (let at = 0; at < 8; at++) member.put(`a/${at}`, '');
  const client = connect(t, member);
  await client.get('a');
  let release = member.hold();
  const first = member.next('kv.scan');
  const opening = LiveCache.open(client, { prefix: 'a/' });
  let isOpen = false;
  opening.then(
    () => {
      isOpen = true;
    },
    () => {},
  );
  await first;
  const second = member.next('kv.scan');
  release();
  release = member.hold();
  await second;
  assert.equal(isOpen, false);
  release();
  assert.equal((await opening).size, 8);
});

test('a cache stays up to date after a failover and a compaction, and reports when it is stale', async (t) => {
  const cluster = await createTestCluster();
  t.after(() => cluster.close());
  const writer = cluster.client({ callTimeoutMs: 60_000 });
  const reader = cluster.client();
  await writer.put('a/1', '1');
  const cache = await LiveCache.open(reader, { prefix: 'a/' });
  cluster.cutClients('all', 'refused');
  await cluster.advance(2_000);
  assert.equal(cache.isStale, true);
  assert.ok(cache.staleMs >= 1_900 && cache.staleMs <= 2_000, `${cache.staleMs}`);
  assert.equal(cache.get('a/1')?.value, '1');
  cluster.restoreClients();
  const at = reader.endpoint;
  cluster.members.find(({ address }) => address === at)?.kill();
  const { header } = await cluster.advanceUntil(writer.put('a/1', '2'));
  await cluster.advanceUntil(writer.compact(header.revision));
  await cluster.advanceUntil(cache.waitFor(header.revision, { timeoutMs: 60_000 }));
  assert.deepEqual([cache.isStale, cache.staleMs, cache.get('a/1')?.value], [false, 0, '2']);
});

test('a cache and a document warn once for each outage that lasts 30 seconds', async (t) => {
  const warnings = warningsOf(t);
  const cluster = await createTestCluster();
  t.after(() => cluster.close());
  const client = cluster.client();
  const cache = await LiveCache.open(client, { prefix: 'a/' });
  const document = await LiveDocument.open(client, 'a/');
  const outage = async (ms: number): Promise<string[]> => {
    cluster.cutClients('all', 'refused');
    await cluster.advance(ms);
    cluster.restoreClients();
    await cluster.advance(10_000);
    assert.deepEqual([cache.isStale, document.isStale], [false, false]);
    return warnings.splice(0);
  };
  assert.deepEqual([await outage(15_000), await outage(15_000)], [[], []]);
  for (const ms of [31_000, 100_000]) {
    const [ofCache, ofDocument, ...more] = await outage(ms);
    assert.match(`${ofCache}`, /LiveCache is stale.* for 30 seconds \(.*refused/i);
    assert.match(`${ofDocument}`, /LiveDocument for "a\/" is stale.* for 30 seconds \(.*refused/i);
    assert.deepEqual(more, []);
  }
  cluster.cutClients('all', 'refused');
  await cluster.advance(1_000);
  cache.close();
  await cluster.advanceUntil(client.close());
  await cluster.advance(60_000);
  assert.deepEqual(warnings, []);
});

test('a stale cache leaves no timer behind when its client is closed', async (t) => {
  const member = await startMember(t);
  const clock = new FakeClock();
  const client = connect(t, member, { clock });
  const cache = await LiveCache.open(client, { prefix: 'a/' });
  const stale = new Promise<void>((resolve) => cache.subscribe(resolve));
  await Promise.all([member.stop(), stale]);
  await Promise.all([client.close({ drainMs: 0 }), cache.changes().next()]);
  assert.equal(clock.timers, 0);
});

test('LiveCache.open() warns if a string names a folder instead of a key', async (t) => {
  const warnings = warningsOf(t);
  const member = await startMember(t);
  const client = connect(t, member);
  for (const key of ['config/color', 'real/']) member.put(key, '1');
  for (const range of ['real/', 'missing', { key: 'config/' }, { prefix: 'empty/' }])
    await LiveCache.open(client, range);
  assert.deepEqual(warnings, []);
  assert.equal((await LiveCache.open(client, 'config/')).size, 0);
  assert.match(`${warnings}`, /to cache the folder, pass \{ prefix: "config\/" \}$/);
});

test('waitFor() resolves after a write of the same client, even to a key outside the range', async (t) => {
  const cluster = await createTestCluster();
  t.after(() => cluster.close());
  const client = cluster.client();
  const cache = await LiveCache.open(client, { prefix: 'a/' });
  for (const key of ['a/1', 'elsewhere']) {
    const { header } = await client.put(key, '1');
    await cluster.advanceUntil(cache.waitFor(header.revision), 1_000);
    assert.ok(cache.revision >= header.revision);
  }
  assert.equal(cache.get('a/1')?.value, '1');
});

test('waitFor() rejects at its timeout, with the current revision, and when its signal aborts', async (t) => {
  const { cache, clock } = await open(t);
  const late = assert.rejects(cache.waitFor(99, { timeoutMs: 1_000 }), (error: Error) => {
    assert.ok(error instanceof DeadlineError);
    assert.match(error.message, /at revision 4 and did not reach 99 within 1000 ms/);
    return true;
  });
  clock.advance(1_000);
  await late;
  const abort = new AbortController();
  const aborted = assert.rejects(cache.waitFor(99, { signal: abort.signal }), /enough/);
  abort.abort(new Error('enough'));
  await aborted;
});

test('changes() yields all entries, then each changed key with its latest entry', async (t) => {
  const { member, cache } = await open(t);
  const changes = cache.changes();
  const next = async (): Promise<string> => {
    const { value } = await changes.next();
    return value === undefined ? 'end' : `${value.kv.key}=${value.entry?.value}`;
  };
  assert.deepEqual([await next(), await next()], ['a/1=1', 'a/2=1']);
  for (let round = 0; round < 1_000; round++) member.put('a/1', String(round));
  member.delete({ key: 'a/2' });
  await cache.waitFor(1_005);
  assert.deepEqual([await next(), await next()].sort(), ['a/1=999', 'a/2=undefined']);
  const rest = next();
  cache.close();
  assert.equal(await rest, 'end');
  assert.equal(cache.get('a/1')?.value, '999');
  assert.equal(cache.isStale, true);
});

test('the methods of a cache throw the reason of the signal that has ended it', async (t) => {
  noUnhandledRejections(t);
  const member = await startMember(t);
  const abort = new AbortController();
  const client = connect(t, member);
  const cache = await LiveCache.open(client, { prefix: '' }, { signal: abort.signal });
  const changes = cache.changes().next();
  const waiting = cache.waitFor(99);
  abort.abort(new Error('enough'));
  await Promise.all([assert.rejects(changes, /enough/), assert.rejects(waiting, /enough/)]);
  assert.throws(() => cache.get('a'), /enough/);
  assert.throws(() => [...cache.entries()], /enough/);
  await assert.rejects(cache.waitFor(1), /enough/);
  const other = await LiveCache.open(client, { prefix: '' });
  const ends = assert.rejects(other.waitFor(99), ClosedError);
  await client.close({ drainMs: 0 });
  await ends;
});

test('LiveCache.open() rejects at its timeout, when its signal aborts, and for invalid arguments', async (t) => {
  noUnhandledRejections(t);
  const member = await startMember(t);
  const clock = new FakeClock();
  const client = connect(t, member, { clock });
  await client.get('a');
  member.hold();
  const asked = member.next('kv.scan');
  const late = assert.rejects(LiveCache.open(client, { prefix: '' }), UnavailableError);
  await asked;
  clock.advance(5_000);
  await late;
  // JavaScript callers may pass anything; open() must reject instead of throwing.
  const bad = LiveCache.open(client, undefined as unknown as { prefix: string });
  await assert.rejects(bad, { name: 'InvalidError', message: /use a key, / });
  const aborted = LiveCache.open(client, { prefix: '' }, { signal: AbortSignal.abort('no') });
  await assert.rejects(aborted, (reason) => reason === 'no');
});

test('a cache of a space returns decoded entries, and an invalid value does not affect other keys', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  const space = new Space(client, 'config/', codecs.json<{ readonly n: number }>());
  await space.put('good', { n: 1 });
  await client.put('config/bad', '{');
  const cache = await LiveCache.open(space, { prefix: '' });
  assert.equal(cache.get(space.key('good'))?.value.n, 1);
  assert.throws(() => cache.get(space.key('bad'))?.value, { code: 'undecodable' });
});

test('with onDecodeError, a cache reports an invalid value and keeps the last valid one', async (t) => {
  const client = connect(t, await startMember(t));
  const space = new Space(client, 'svc/', codecs.json<{ readonly max: number }>());
  await space.put('limits', { max: 10 });
  await client.put('svc/other', 'typo');
  const errors: string[] = [];
  const onDecodeError = (error: DecodeError): void => void errors.push(error.key);
  const cache = await LiveCache.open(space, { prefix: '' }, { onDecodeError });
  assert.deepEqual([cache.has('svc/other'), errors], [false, ['svc/other']]);
  const { revision } = (await client.put('svc/limits', '{ "max": 20, }')).header;
  await cache.waitFor(revision);
  assert.equal(cache.get('svc/limits')?.value.max, 10);
  assert.deepEqual(errors, ['svc/other', 'svc/limits']);
  await cache.waitFor((await space.put('limits', { max: 30 })).revision);
  assert.equal(cache.get('svc/limits')?.value.max, 30);
  await cache.waitFor((await space.delete('limits')).header.revision);
  assert.equal(cache.get('svc/limits'), undefined);
});

test('a cache is stale until it has replayed the changes that it missed', async (t) => {
  const cluster = await createTestCluster({ members: 3 });
  t.after(() => cluster.close());
  const [near, far] = cluster.members;
  const reader = cluster.client({ endpoints: near.address, learnEndpoints: false });
  const writer = cluster.client({ endpoints: far.address, learnEndpoints: false });
  const cache = await cluster.advanceUntil(LiveCache.open(reader, { prefix: 'a/' }));
  cluster.cutClients(near.name, 'refused');
  await cluster.advance(10_000);
  for (let count = 1; count <= 50; count++)
    await cluster.advanceUntil(writer.put('a/n', `${count}`));
  await cluster.advanceUntil(writer.put('unrelated', ''));
  const whileFresh = new Set();
  cache.subscribe(() => cache.isStale || whileFresh.add(cache.get('a/n')?.value));
  cluster.restoreClients();
  await cluster.advanceUntil(() => !cache.isStale);
  await cluster.advance(1_000);
  assert.deepEqual([...whileFresh], ['50']);
});
