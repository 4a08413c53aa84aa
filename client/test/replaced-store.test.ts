import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { LiveCache, type Watch, WatchCompactedError } from '@lockstep/client';
import { onStoreReplaced } from '@lockstep/client/internal';
import { connect, iterate, startMember, take } from '../../test/support/members/clients.ts';
import type { FakeMember } from '../../test/support/members/fake-member.ts';
import { warningsOf } from '../../test/support/warnings.ts';

/** Starts a member with revisions up to 21. */
async function startOld(t: TestContext, historyId?: string): Promise<FakeMember> {
  const member = await startMember(t);
  member.historyId = historyId;
  for (let at = 0; at < 20; at++) member.put('config/color', `old${at}`);
  return member;
}

async function replace(
  t: TestContext,
  old: FakeMember,
  identity: Parameters<FakeMember['replace']>[0],
): Promise<FakeMember> {
  const next = await old.replace(identity);
  t.after(() => next.stop());
  next.put('config/color', 'new');
  return next;
}

/** Returns the events up to the next mark, then the mark. */
async function untilMark(items: ReturnType<Watch['items']>): Promise<string[]> {
  const seen: string[] = [];
  for (;;) {
    const { value: item } = await items.next();
    if (item === undefined) return seen;
    if (item.type !== 'events') {
      const reset = item.type === 'relisted' && item.reset !== undefined ? ' reset' : '';
      return [...seen, `${item.type}${reset} ${item.revision}`];
    }
    seen.push(...item.events.map(({ type, key, value }) => `${type} ${key}=${value}`));
  }
}

/** Requests the next item, which completes the last one. */
function tokenAfter(watch: Watch, items: ReturnType<Watch['items']>): string {
  items.next().catch(() => {});
  return watch.resumeToken ?? '';
}

const replacements = [
  { why: 'has lost its data', before: '1', now: { historyId: '2' } },
  {
    why: 'was restored from a backup',
    before: '1',
    now: { clusterId: '78', formerClusterIds: ['76', '77'] },
  },
  { why: 'has lost its data, without history ids', before: undefined, now: {} },
];
for (const { why, before, now } of replacements) {
  test(`a running watch and a cache continue with a store that ${why}`, async (t) => {
    const old = await startOld(t, before);
    old.put('config/gone', '1');
    const client = connect(t, old);
    const warnings = warningsOf(t);
    const cache = await LiveCache.open(client, { prefix: 'config/' });
    const watch = client.watch({ prefix: 'config/' });
    await watch.ready();
    assert.equal(cache.get('config/color')?.value, 'old19');
    const next = await replace(t, old, now);
    const events = iterate(watch);
    assert.deepEqual(await take(events, 1), ['put config/color=new@2']);
    await cache.waitFor(2);
    next.put('config/color', 'newer');
    assert.deepEqual(await take(events, 1), ['put config/color=newer@3']);
    await cache.waitFor(3);
    assert.equal(cache.get('config/color')?.value, 'newer');
    assert.equal(cache.get('config/gone'), undefined);
    assert.equal(cache.revision, 3);
    assert.equal(cache.isStale, false);
    assert.match(String(warnings), /a LiveCache dropped 1 of its keys, including config\/gone/);
  });
}

test('a store is reported as replaced once if a heartbeat overtakes the revision check', async (t) => {
  const old = await startOld(t, '1');
  const client = connect(t, old);
  await client.get('config/color');
  let resets = 0;
  const replaced = new Promise((resolve) => onStoreReplaced(client, () => resolve(++resets)));
  // A new cluster has no history ID at first, so the client compares revisions.
  const next = await replace(t, old, {});
  const release = next.hold();
  assert.equal((await next.next('cluster.members')).params.linearizable, true);
  next.historyId = '2';
  next.heartbeat();
  await replaced;
  release();
  await client.get('config/color');
  assert.equal(resets, 1);
});

test('a watch with initial keys reports the keys that a replaced store lacks, then a mark', async (t) => {
  const old = await startOld(t, '1');
  old.put('config/gone', '1');
  const watch = connect(t, old).watch({ prefix: 'config/', initial: true }).items();
  const first = ['put config/color=old19', 'put config/gone=1', 'synced 22'];
  assert.deepEqual(await untilMark(watch), first);
  await replace(t, old, { historyId: '2' });
  assert.deepEqual(await untilMark(watch), [
    'put config/color=new',
    'delete config/gone=',
    'relisted reset 2',
  ]);
});

test('a watch with a start revision ends with WatchCompactedError when the store is replaced', async (t) => {
  const old = await startOld(t, '1');
  const watch = connect(t, old).watch({ prefix: 'config/', startRevision: 21 });
  const events = iterate(watch);
  assert.deepEqual(await take(events, 1), ['put config/color=old19@21']);
  await replace(t, old, { historyId: '2' });
  await assert.rejects(take(events, 1), (error) => {
    assert.ok(error instanceof WatchCompactedError);
    assert.match(error.message, /the store was replaced/);
    return true;
  });
});

const tokens = [
  { from: 'a history that was lost', now: { historyId: '2' }, isReplaced: true },
  {
    from: 'the cluster of a restored backup',
    now: { historyId: '2', clusterId: '78', formerClusterIds: ['77'] },
    isReplaced: true,
  },
  { from: 'the same history', now: { historyId: '1' }, isReplaced: false },
];
for (const { from, now, isReplaced } of tokens) {
  test(`a watch resumes from a token of ${from}`, async (t) => {
    const old = await startOld(t, '1');
    const first = connect(t, old).watch({ prefix: 'config/', initial: true });
    const items = first.items();
    await untilMark(items);
    const resume = tokenAfter(first, items);
    assert.equal(resume, '77:21:1');
    // The new store has the revision of the token too.
    const next = await replace(t, old, now);
    for (let at = 0; at < 30; at++) next.put('other', `${at}`);
    next.put('config/size', '1');
    const watch = connect(t, next).watch({ prefix: 'config/', resume });
    const expected = isReplaced
      ? ['put config/color=new', 'put config/size=1', 'relisted reset 33']
      : ['put config/size=1', 'synced 33'];
    const resumed = watch.items();
    assert.deepEqual(await untilMark(resumed), expected);
    assert.equal(tokenAfter(watch, resumed), `${now.clusterId ?? '77'}:33:${now.historyId}`);
  });
}

test('the resume token belongs to the new store if the old one was replaced during the initial listing', async (t) => {
  const old = await startOld(t, '1');
  const client = connect(t, old);
  // The listing waits for space in the buffer.
  const watch = client.watch({ prefix: 'config/', initial: true, bufferBytes: 1 });
  await old.next('kv.scan');
  await client.get('other');
  await replace(t, old, { historyId: '2' });
  await client.get('other');
  const items = watch.items();
  assert.equal((await untilMark(items)).at(-1), 'synced 2');
  assert.equal(tokenAfter(watch, items), '77:2:2');
});
