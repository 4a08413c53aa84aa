import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvalidError, type Watch, WatchCompactedError, type WatchItem } from '@lockstep/client';
import { createTestCluster } from '@lockstep/server/testing';
import {
  connect,
  fastReconnect,
  iterate,
  startMember,
  startPair,
  take,
} from '../../test/support/members/clients.ts';
import { noUnhandledRejections } from '../../test/support/unhandled.ts';
import { FakeClock } from './support/fake-clock.ts';

function text(item: WatchItem | undefined): string {
  assert.ok(item !== undefined, 'the watch has ended');
  if (item.type !== 'events') {
    const complete = item.type === 'relisted' ? ` ${item.complete ? 'complete' : 'partial'}` : '';
    return `${item.type}@${item.revision}${complete}`;
  }
  const events = item.events.map(
    ({ type, kv, isInitial }) => `${isInitial ? 'initial ' : ''}${type} ${kv.key}=${kv.value}`,
  );
  return `${events.join(', ')}@${item.revision}`;
}

/** Returns all items up to the first mark of the given type. */
async function upTo(items: AsyncGenerator<WatchItem>, mark: WatchItem['type']): Promise<string[]> {
  const seen: string[] = [];
  for (;;) {
    const { value } = await items.next();
    seen.push(text(value ?? undefined));
    if (value?.type === mark) return seen;
  }
}

test('a watch with `initial` delivers the existing keys, if any, then the synced mark', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  const none = client.watch({ prefix: 'none/', initial: true }).items();
  assert.deepEqual(await upTo(none, 'synced'), ['synced@1']);
  for (let at = 0; at < 7; at++) member.put(`a/${at}`, String(at));
  const items = client.watch({ prefix: 'a/', initial: true }).items();
  const listed = await upTo(items, 'synced');
  assert.equal(listed.pop(), 'synced@8');
  assert.equal(listed.join(', ').match(/initial put/g)?.length, 7);
  member.put('a/0', 'new');
  assert.equal(text((await items.next()).value ?? undefined), 'put a/0=new@9');
});

test('a watch of overlapping ranges delivers each key and event once', async (t) => {
  const member = await startMember(t);
  for (const key of ['a', 'a/1', 'a/2', 'b']) member.put(key, '');
  const ranges = [{ prefix: 'a' }, 'a/1', { key: 'a/2', rangeEnd: 'c' }];
  const items = connect(t, member).watch({ ranges, initial: true }).items();
  const listed = await upTo(items, 'synced');
  const keys = [...listed.join(', ').matchAll(/put ([^=]+)=/g)].map(([, key]) => key);
  assert.deepEqual(keys, ['a', 'a/1', 'a/2', 'b']);
  member.put('a/1', 'x');
  assert.equal(text((await items.next()).value ?? undefined), 'put a/1=x@6');
});

test('a watch delivers keys that are not valid UTF-8 as bytes', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  const key = Uint8Array.of(0xff, 0x00, 0xfe);
  await client.put(key, Uint8Array.of(0x80));
  const watch = client.watch({ prefix: Uint8Array.of(0xff), initial: true });
  const events = iterate(watch);
  const listed = (await events.next()).value;
  await client.delete(key);
  const deleted = (await events.next()).value;
  assert.deepEqual([...(listed?.kv.keyBytes ?? [])], [...key]);
  assert.deepEqual([deleted?.type, [...(deleted?.kv.keyBytes ?? [])]], ['delete', [...key]]);
  assert.throws(() => listed?.key, { code: 'not_text' });
});

test('a retried listing delivers deletes of keys from the first attempt', async (t) => {
  const member = await startMember(t);
  const clock = new FakeClock();
  const client = connect(t, member, { clock });
  for (const key of ['a', 'b', 'c', 'd']) member.put(key, '1');
  await client.get('a');
  const release = member.hold();
  const asked = member.next('kv.scan');
  const items = client.watch({ prefix: '', initial: true }).items();
  await asked;
  const askedMore = member.next('kv.scan');
  member.failNext('kv.scan', 'compacted');
  release();
  assert.match(text((await items.next()).value ?? undefined), /initial put a=1/);
  await askedMore;
  await client.get('a');
  member.delete({ key: 'b' });
  member.put('c', '2');
  clock.advance(500);
  const rest = await upTo(items, 'synced');
  assert.deepEqual(rest, ['initial put c=2, initial put d=1@7', 'delete b=@7', 'synced@7']);
});

test('a watch with `relist` delivers the changes after a compaction, then the relisted mark', async (t) => {
  const [one, two] = await startPair(t);
  const client = connect(t, [one, two]);
  for (const key of ['gone', 'kept', 'changed']) one.put(key, '1');
  const request = { prefix: '', initial: true, onCompaction: 'relist' } as const;
  const items = client.watch(request).items();
  await upTo(items, 'synced');
  one.put('live', '1');
  assert.equal(text((await items.next()).value ?? undefined), 'put live=1@5');
  await one.refuse();
  two.delete({ key: 'gone' });
  two.put('changed', '2');
  two.put('new', '1');
  two.delete({ key: 'live' });
  two.compact(two.store.revision);
  assert.deepEqual(
    (await upTo(items, 'relisted')).flatMap((line) => line.split(', ')).sort(),
    [
      'delete gone=@9',
      'delete live=@9',
      'put changed=2',
      'put new=1@9',
      'relisted@9 complete',
    ].sort(),
  );
});

test('a resumed watch reports after a compaction that deletes may be missing', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  member.put('gone', '1');
  const first = client.watch({ prefix: '', initial: true });
  const items = first.items();
  await upTo(items, 'synced');
  // A mark is treated as processed when the next item is requested.
  const pending = items.next();
  const resume = first.resumeToken;
  first.close();
  await pending;
  assert.equal(resume, '77:2');
  member.delete({ key: 'gone' });
  member.put('a', '1');
  member.compact(10);
  const second = connect(t, member).watch({ prefix: '', resume, onCompaction: 'relist' });
  assert.deepEqual(await upTo(second.items(), 'relisted'), ['put a=1@10', 'relisted@10 partial']);
  const third = connect(t, member).watch({ prefix: '', resume });
  await assert.rejects(take(iterate(third), 1), WatchCompactedError);
});

test('another client can resume a watch from its token without gaps or duplicates', async (t) => {
  const member = await startMember(t);
  const first = connect(t, member).watch({ prefix: '' });
  const events = iterate(first);
  await first.ready();
  for (const value of ['1', '2', '3']) member.put('a', value);
  await take(events, 2);
  // The second event is not yet treated as processed.
  assert.equal(first.resumeToken, '77:2');
  await take(events, 1);
  const resume = first.resumeToken ?? '';
  assert.equal(resume, '77:3');
  const second = connect(t, member).watch({ prefix: '', resume });
  assert.deepEqual(await take(iterate(second), 1), ['put a=3@4']);
});

test('a resume token of another cluster is rejected', async (t) => {
  const client = connect(t, await startMember(t));
  const watch = client.watch({ prefix: '', resume: '78:5' });
  await assert.rejects(take(iterate(watch), 1), (error: Error) => {
    assert.ok(error instanceof InvalidError);
    assert.match(
      error.message,
      /token is from cluster 78, but the client is connected to cluster 77/,
    );
    return true;
  });
});

test('watch() throws for contradictory options', async (t) => {
  const client = connect(t, await startMember(t));
  const assertThrows = (options: object, expected: RegExp): void => {
    assert.throws(() => client.watch({ prefix: '', ...options }), expected);
  };
  assertThrows({ resume: 'x' }, /resume is "x"; it must be the resumeToken/);
  assertThrows({ startRevision: 2, initial: true }, /set only one of startRevision/);
  assertThrows({ startRevision: -1 }, /startRevision is -1/);
  assertThrows({ onCompaction: 'relist' }, /requires initial: true or resume/);
  for (const bufferBytes of [0, -5, Number.NaN]) assertThrows({ bufferBytes }, /bufferBytes is/);
});

test('a watch with overflow `latest` keeps the last event of each key when its buffer is full', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  const watch = client.watch({ prefix: '', bufferBytes: 2_000, overflow: 'latest' });
  await watch.ready();
  for (let round = 0; round < 200; round++) member.put(`k${round % 3}`, String(round));
  member.delete({ key: 'k0' });
  await client.get('a');
  const latest = new Map<string, string>();
  let count = 0;
  for await (const event of watch) {
    count++;
    latest.set(event.key, event.type === 'put' ? event.value : 'gone');
    if (event.revision === 202) break;
  }
  assert.deepEqual(Object.fromEntries(latest), { k1: '199', k2: '197', k0: 'gone' });
  assert.ok(count < 60, `${count} events`);
});

test('a watch with overflow `error` ends after the buffered items when its buffer is full', async (t) => {
  const member = await startMember(t);
  const client = connect(t, member);
  const watch = client.watch({ prefix: '', bufferBytes: 1_000, overflow: 'error' });
  await watch.ready();
  const canceled = member.next('watch.cancel');
  for (let count = 0; count < 100; count++) member.put('a', String(count));
  await canceled;
  let seen = 0;
  const loop = async (): Promise<void> => {
    for await (const event of watch) seen = event.revision;
  };
  await assert.rejects(loop(), { code: 'overflow' });
  assert.ok(seen > 1 && seen < 50, `${seen}`);
});

test('the synced mark is requested again when a member did not respond', async (t) => {
  const member = await startMember(t);
  const clock = new FakeClock();
  const connection = { ...fastReconnect.connection, silenceMs: 3_600_000 };
  const client = connect(t, member, { clock, connection });
  member.put('a', '1');
  member.swallowNext('watch.progress');
  const asked = member.next('watch.progress');
  const items = client.watch({ prefix: '', startRevision: 1 }).items();
  await asked;
  clock.advance(5_000);
  await client.get('a');
  clock.advance(500);
  assert.deepEqual(await upTo(items, 'synced'), ['put a=1@2', 'synced@2']);
});

test('aborting or closing a watch in any state leaves no timer and no pending call', async (t) => {
  noUnhandledRejections(t);
  const member = await startMember(t);
  for (const how of ['abort', 'close', 'client'] as const) {
    for (const state of ['idle', 'listing', 'creating', 'running', 'waiting'] as const) {
      const clock = new FakeClock();
      const client = connect(t, member, { clock });
      const abort = new AbortController();
      let release = (): void => {};
      if (state !== 'idle') await client.put('a', '1');
      if (state === 'listing' || state === 'creating') release = member.hold();
      if (state === 'waiting') member.failNext('watch.create', 'no_leader');
      const method = state === 'listing' ? 'kv.scan' : 'watch.create';
      const asked = state === 'idle' ? undefined : member.next(method);
      const initial = state === 'listing';
      const watch: Watch = client.watch({ prefix: 'z', initial, signal: abort.signal });
      const loop = take(iterate(watch), 1);
      await asked;
      if (state === 'running') await watch.ready();
      if (state === 'waiting') await client.get('a');
      const [scans, creates] = [
        member.seenOf('kv.scan').length,
        member.seenOf('watch.create').length,
      ];
      if (how === 'close') {
        watch.close();
        assert.deepEqual(await loop, [], state);
      } else if (how === 'abort') {
        abort.abort(new Error('enough'));
        await assert.rejects(loop, /enough/, state);
      } else {
        await client.close({ drainMs: 0 });
        assert.deepEqual(await loop, [], state);
      }
      release();
      assert.equal(watch.isRunning, false);
      if (how !== 'client' && state !== 'idle') await client.get('a');
      await client.close({ drainMs: 0 });
      assert.equal(clock.timers, 0, `${how} ${state}`);
      assert.deepEqual(
        [member.seenOf('kv.scan').length, member.seenOf('watch.create').length],
        [scans, creates],
        `${how} ${state}`,
      );
    }
  }
});

test('each of 10,000 watches of one client receives only the events of its key', async (t) => {
  const cluster = await createTestCluster({ members: 1 });
  t.after(() => cluster.close());
  const client = cluster.client();
  const watches = Array.from({ length: 9_999 }, (_, at) => client.watch({ key: `k${at}` }));
  await cluster.advanceUntil(Promise.all(watches.map((watch) => watch.ready())));
  const writer = cluster.client();
  const picked = [0, 1, 5_000, 9_998];
  for (const at of picked) await writer.put(`k${at}`, String(at));
  for (const at of picked) {
    const { value } = await (watches[at] ?? assert.fail()).batches().next();
    assert.equal(value?.events[0]?.value, String(at));
  }
  await client.close({ drainMs: 0 });
  assert.deepEqual(await take(iterate(watches[7] ?? assert.fail()), 1), []);
});
