import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { ByteString, Relation, TurnRule } from '@lockstep/client/protocol';
import { connect, http, openApis } from '../../../test/support/members/apis.ts';
import { decodeRange } from '../../src/api/json/key-value-codec.ts';
import { ConnectionTurns } from '../../src/api/json/lock-turn-notifications.ts';
import { Random } from '../../src/core/base/random.ts';
import { putMessage } from '../../src/core/messages/requests.ts';
import { readQueuePosition } from '../../src/gateway/queue-position.ts';
import { anyone } from '../../src/service/caller.ts';
import { AuthRig } from '../support/auth-rig.ts';

const mutex: TurnRule = { queues: ['q/'], kind: 'mutex' };

/** Connects to a member with the leases 1 to 3. */
async function queue(t: TestContext) {
  const open = await openApis(t);
  const wire = await connect(t, open);
  for (const id of ['1', '2', '3']) await wire.call('lease.grant', { id, ttl: 60 });
  const enter = async (key: string, turn = mutex, value = '') => {
    const lease = key.slice(key.lastIndexOf('/') + 1).charAt(0);
    const { header, ...state } = await wire.call('kv.put', { key, value, lease, turn });
    return { state, createRevision: header.revision };
  };
  const remove = async (key: string) =>
    (await wire.call('kv.deleteRange', { key })).header.revision;
  /** Returns the notifications since the last call. */
  const notices = async () => {
    await wire.roundTrip();
    const frames = wire.frames.splice(0).filter(({ method }) => method === 'watch.turn');
    return frames.map(({ params }) => params);
  };
  return { open, wire, enter, remove, notices };
}

test('[W-43] a put with turn says whether its entry is first, and each release tells only the next one', async (t) => {
  const { wire, enter, remove, notices } = await queue(t);
  assert.equal(wire.greeting?.params.offersTurns, true);
  assert.deepEqual((await enter('q/3.mutex-c')).state, { turn: 'now' });
  assert.deepEqual((await enter('q/1.mutex-a')).state, { turn: 'later', ahead: 'q/3.mutex-c' });
  assert.deepEqual((await enter('q/2.mutex-b')).state, { turn: 'later', ahead: 'q/1.mutex-a' });
  await wire.call('kv.put', { key: 'q/3.mutex-c', value: 'changed', lease: '3' });
  assert.deepEqual(await notices(), []);
  const first = await remove('q/3.mutex-c');
  assert.deepEqual(await notices(), [{ key: 'q/1.mutex-a', revision: first }]);
  const second = await remove('q/1.mutex-a');
  assert.deepEqual(await notices(), [{ key: 'q/2.mutex-b', revision: second }]);
  await remove('q/2.mutex-b');
  assert.deepEqual(await notices(), []);
  assert.equal((await wire.call('maintenance.status', {})).watchers, 0);
});

test('[W-44] an entry waits for entries of its kind and of no kind, and for no other key', async (t) => {
  const { wire, enter } = await queue(t);
  for (const key of ['q/1.election-a', 'q/below/1.mutex-a', 'q/1x', 'q/2.mutex-of-lease-1'])
    await wire.call('kv.put', { key, value: '', lease: '1' });
  for (let at = 0; at < 300; at++) wire.request('kv.put', { key: `q/${at}.plain`, value: '' });
  const alone = await enter('q/1.mutex-a');
  assert.deepEqual(alone.state, { turn: 'now' });
  await wire.call('kv.put', { key: 'q/2', value: '', lease: '2' });
  await wire.call('kv.put', { key: 'q/3.election-c', value: '', lease: '3' });
  assert.deepEqual((await enter('q/3.mutex-c')).state, { turn: 'later', ahead: 'q/2' });
});

test('[W-44] an entry whose value has the field of clearedBy no longer blocks, nor do older ones', async (t) => {
  const { wire, enter, notices } = await queue(t);
  const reader = { queues: ['q/write/'], kind: 'rwlock', clearedBy: 'downgraded' };
  const writer = { queues: ['q/read/', 'q/write/'], kind: 'rwlock' };
  await enter('q/write/1.rwlock-a', writer, 'no JSON');
  assert.equal((await enter('q/read/2.rwlock-b', reader)).state.ahead, 'q/write/1.rwlock-a');
  assert.equal((await enter('q/read/2.rwlock-c', reader)).state.ahead, 'q/write/1.rwlock-a');
  const value = '{"downgraded":true}';
  const { header } = await wire.call('kv.put', { key: 'q/write/1.rwlock-a', value, lease: '1' });
  assert.deepEqual(await notices(), [
    { key: 'q/read/2.rwlock-b', revision: header.revision },
    { key: 'q/read/2.rwlock-c', revision: header.revision },
  ]);
  assert.equal((await enter('q/read/2.rwlock-d', reader)).state.turn, 'now');
  assert.equal((await enter('q/write/3.rwlock-e', writer)).state.ahead, 'q/read/2.rwlock-d');
});

test('[W-45] an entry has to ask again if the entry ahead leaves while an older one stays', async (t) => {
  const { wire, enter, remove, notices } = await queue(t);
  await enter('q/1.mutex-a');
  await wire.call('kv.put', { key: 'q/2.mutex-b', value: '', lease: '2' });
  const key = 'q/3.mutex-c';
  const { createRevision } = await enter(key);
  await remove('q/2.mutex-b');
  assert.deepEqual(await notices(), [{ key }]);
  const { turn, ahead } = await wire.call('watch.turn', { key, createRevision, turn: mutex });
  assert.deepEqual([turn, ahead], ['later', 'q/1.mutex-a']);
  const revision = await remove('q/1.mutex-a');
  assert.deepEqual(await notices(), [{ key, revision }]);
  const other = { key, createRevision: createRevision - 1, turn: mutex };
  assert.equal((await wire.call('watch.turn', other)).turn, 'never');
});

for (const between of [0, 2_500]) {
  test(`[W-45] an entry that is deleted with the holder and ${between} keys between them gets no turn`, async (t) => {
    const { wire, enter, notices } = await queue(t);
    await enter('q/1.mutex-a');
    const key = 'q/3.mutex-c';
    const { createRevision } = await enter(key);
    const success = Array.from({ length: between }, (_, at) => ({
      put: { key: `q/2/${at}`, value: '' },
    }));
    await wire.call('kv.txn', { success, large: true });
    await wire.call('kv.deleteRange', { prefix: 'q/' });
    await wire.frame(({ method }) => method === 'watch.turn');
    assert.deepEqual(await notices(), [{ key }]);
    assert.equal(
      (await wire.call('watch.turn', { key, createRevision, turn: mutex })).turn,
      'never',
    );
  });
}

test('[W-45] a repeated put keeps its place on a new connection, and a closed connection leaves no watch', async (t) => {
  const { open, wire, enter, remove } = await queue(t);
  await enter('q/1.mutex-a');
  const { clientId } = await wire.call('client.register', {});
  const once = { clientId, sequence: 1, ackedBelow: 1 };
  const put = { key: 'q/2.mutex-b', value: '', lease: '2', turn: mutex, once };
  const lost = await connect(t, open);
  const first = await lost.call('kv.put', put);
  await wire.call('kv.put', { key: 'q/3.mutex-c', value: '', lease: '3' });
  lost.socket.close();
  await lost.closed;
  assert.deepEqual(await wire.call('kv.put', put), first);
  assert.equal((await wire.call('maintenance.status', {})).watchers, 1);
  const revision = await remove('q/1.mutex-a');
  const { params } = await wire.frame(({ method }) => method === 'watch.turn');
  assert.deepEqual(params, { key: put.key, revision });
});

test('[W-46] a wrong turn, and one over HTTP or in a transaction, is refused before the put', async (t) => {
  const { open, wire } = await queue(t);
  const put = { key: 'q/1.mutex-a', value: '', lease: '1' };
  for (const queues of [[], ['q'], [1], ['a/', 'b/', 'c/'], ['\ud800/']]) {
    const { data } = await wire.refusal('kv.put', { ...put, turn: { ...mutex, queues } });
    assert.equal(data.code, 'invalid_params');
  }
  const nested = await wire.refusal('kv.txn', { success: [{ put: { ...put, turn: mutex } }] });
  assert.match(nested.message, /turn is not a parameter of put/);
  const body = JSON.stringify({ ...put, turn: mutex });
  const { json } = await http(open, '/v1/kv.put', { method: 'POST', body });
  assert.match(json.error.message, /turn requires a WebSocket/);
  assert.equal((await wire.call('kv.range', { prefix: 'q/' })).count, 0);
});

test('[W-46] a turn needs permission to read the queue, even while the entry waits', async () => {
  const rig = new AuthRig()
    .user('ada', ['readwrite', 'q/', 'q0'])
    .user('bob', ['write', 'q/', 'q0'])
    .enforce();
  const notices: unknown[] = [];
  const turns = new ConnectionTurns(rig.service, (notice) => notices.push(notice));
  await rig.call(rig.as('root'), 'lease.grant', { id: '1', ttl: 60 });
  const enter = async (user: string, key: string) => {
    const params = { key, value: '', lease: '1', turn: mutex };
    const { header, turn } = await rig.api.call('kv.put', params, { caller: rig.as(user), turns });
    return {
      turn,
      ask: () => turns.ask({ key, createRevision: header.revision, turn: mutex }, rig.as(user)),
    };
  };
  const blind = await enter('bob', 'q/1.mutex-b');
  assert.equal(blind.turn, undefined);
  await assert.rejects(blind.ask(), { code: 'permission_denied' });
  const waiting = await enter('ada', 'q/1.mutex-a');
  assert.equal(waiting.turn, 'later');
  rig.revoke('ada', 'q/', 'q0');
  assert.deepEqual(notices, [{ key: 'q/1.mutex-a', revision: undefined }]);
  await assert.rejects(waiting.ask(), { code: 'permission_denied' });
});

/** A queue of three entries with authentication, of which the last accepts a handoff. */
async function handoffQueue() {
  const rig = new AuthRig()
    .user('ada', ['readwrite', 'q/', 'q0'])
    .user('bob', ['read', 'q/', 'q0'])
    .enforce();
  const received = [];
  const turns = new ConnectionTurns(rig.service, (notice) => received.push(notice));
  const ada = rig.as('ada');
  await rig.call(rig.as('root'), 'lease.grant', { id: '1', ttl: 60 });
  const enter = (id, handoff) => {
    const params = { key: `q/1.mutex-${id}`, value: '', lease: '1', turn: mutex, handoff };
    return rig.api.call('kv.put', params, { caller: ada, turns });
  };
  const notices = async () => {
    await new Promise(setImmediate);
    return received.splice(0);
  };
  /** Announces a release whose delete doesn't commit. */
  const announce = (id) =>
    rig.service.handoffs.announce({ key: `q/1.mutex-${id}`, rangeEnd: '' }, revision, ada);
  await enter('a');
  await enter('b');
  const { revision } = (await enter('c', true)).header;
  return { rig, revision, enter, announce, notices };
}

test('[W-48] an announcement needs a single key, and permission to delete it', async () => {
  const { rig, revision, announce, notices } = await handoffQueue();
  announce('a');
  const release = { key: 'q/1.mutex-b', handoffAfter: revision };
  assert.equal(await rig.call(rig.as('bob'), 'kv.deleteRange', release), 'permission_denied');
  const range = { prefix: 'q/', handoffAfter: revision };
  assert.equal(await rig.call(rig.as('ada'), 'kv.deleteRange', range), 'invalid_params');
  assert.deepEqual(await notices(), []);
  assert.equal(await rig.call(rig.as('ada'), 'kv.deleteRange', release), 'ok');
  assert.ok((await notices()).some(({ key }) => key === 'q/1.mutex-c'));
});

test('[W-48] announcements wake only a waiter that accepts them, even if it arrives later', async () => {
  const { revision, enter, announce, notices } = await handoffQueue();
  announce('a');
  assert.deepEqual(await notices(), []);
  announce('b');
  assert.deepEqual(await notices(), [{ key: 'q/1.mutex-c', revision }]);
  announce('c');
  await enter('d', true);
  assert.deepEqual(await notices(), [{ key: 'q/1.mutex-d', revision: revision + 1 }]);
});

test("[W-48] announcing a waiter's key passes nothing on", async () => {
  const { announce, notices } = await handoffQueue();
  announce('b');
  assert.deepEqual(await notices(), []);
});

test('[W-48] a handoff needs a quorum, also for a waiter that arrives later', async () => {
  const { rig, enter, announce, notices } = await handoffQueue();
  rig.store.hasLeader = false;
  for (const id of ['a', 'b', 'c']) announce(id);
  assert.deepEqual(await notices(), []);
  rig.store.hasLeader = true;
  const entered = enter('d', true);
  rig.store.hasLeader = false;
  assert.equal((await entered).turn, 'later');
  assert.deepEqual(await notices(), []);
});

test('[W-47] a member counts the entries that block, and the weight of all entries', async (t) => {
  const { wire, enter, remove } = await queue(t);
  const permits = { queues: ['q/'], kind: 'semaphore', clearedBy: 'held' };
  const count = async (turn: TurnRule, createRevision?: number) => {
    const { blocking, weight } = await wire.call('kv.countQueue', { turn, createRevision });
    return [blocking, weight];
  };
  assert.deepEqual(await count(permits), [0, 0]);
  // These keys fill the first chunk of the scan.
  for (const key of ['q/0a', 'q/0b']) await wire.call('kv.put', { key, value: 'x'.repeat(1e6) });
  await enter('q/1.semaphore-a', permits, '{"weight":4,"held":true}');
  await enter('q/1.mutex-a');
  await enter('q/3.semaphore-b', permits, 'no JSON');
  const last = await enter('q/2.semaphore-c', permits, '{"weight":2,"held":false}');
  assert.deepEqual(await count(permits), [2, 7]);
  assert.deepEqual(await count(permits, last.createRevision), [1, 5]);
  assert.deepEqual(await count(mutex), [1, 1]);
  await remove('q/1.semaphore-a');
  await wire.call('kv.put', { key: 'q/3.semaphore-b', value: '{"held":true}', lease: '3' });
  assert.deepEqual(await count(permits), [1, 3]);
});

test('a gateway and a member find the entry ahead in random queues', async () => {
  for (let seed = 1; seed <= 60; seed++) {
    const random = new Random(seed);
    const { service } = new AuthRig();
    const store = service.storeFor('kv.put', anyone);
    const kinds = ['blocks', 'clears', ...Array<Relation>(seed % 12).fill('unrelated')] as const;
    const queues = ['q/read/', 'q/write/'].map((prefix) => decodeRange({ prefix }));
    const older: { key: string; relation: Relation }[] = [];
    for (let at = 0; at < 20; at++) {
      const relation = kinds[random.below(kinds.length)] ?? 'blocks';
      const key =
        `q/${random.below(2) === 0 ? 'read' : 'write'}/${random.below(1e6)}.${relation}` as ByteString;
      const { stamp } = await store.run('kv.put', putMessage.of({ key }));
      const relationTo = (kv: { key: string }) => kv.key.split('.')[1] as Relation;
      const place = { key, createRevision: stamp.revision, queues, relationTo };
      const nearest = older.findLast((one) => one.relation !== 'unrelated');
      const ahead = nearest?.relation === 'blocks' ? nearest.key : undefined;
      const expected = { exists: true, ahead, isOnly: older.length === 1, stamp };
      assert.deepEqual(await service.queuePosition(place, anyone, false), expected);
      assert.deepEqual(await readQueuePosition(store, place), expected);
      older.push({ key, relation });
    }
  }
});
