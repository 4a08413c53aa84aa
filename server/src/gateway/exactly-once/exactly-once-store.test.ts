import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ByteString, type Once, RequestError } from '@lockstep/client/internal/protocol';
import { storeWith } from '../../../../test/support/members/store-with.ts';
import { TestStore } from '../../../../test/support/members/test-store.ts';
import type { PutRequest, RangeRequest, Store, TxnOperation, TxnRequest } from '../../store.ts';
import { clientTtl } from './client-records.ts';
import { ClientRecords, ExactlyOnceStore, receiptPrefix } from './exactly-once-store.ts';

const bytes = (text: string) => text as ByteString;

/** Two gateways over one store, and a registered client. */
async function setUp() {
  const store = new TestStore();
  const gateway = () => new ExactlyOnceStore(store, new ClientRecords(() => 0));
  const [first, second] = [gateway(), gateway()];
  const { clientId } = await first.run('client.register', {});
  const once = (sequence: number, ackedBelow = 1): Once => ({ clientId, sequence, ackedBelow });
  return { store, first, second, clientId, once };
}

const put = (key: string, value = '', options: Partial<PutRequest> = {}): PutRequest => ({
  key: bytes(key),
  value: bytes(value),
  lease: '0',
  prevKv: false,
  ignoreValue: false,
  ignoreLease: false,
  ...options,
});

const all: RangeRequest = {
  key: bytes('\0'),
  rangeEnd: bytes('\0'),
  limit: 0,
  revision: 0,
  keysOnly: false,
  countOnly: false,
  sortOrder: 'none',
  sortTarget: 'key',
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
};

const code = (expected: string) => (error: RequestError) => error.code === expected;

test('a repeated put at another gateway does not run again and gets the first reply', async () => {
  const { first, second, once } = await setUp();
  await first.run('kv.put', put('a', 'old'));
  const reply = await first.run('kv.put', put('a', 'new', { prevKv: true }), { once: once(1) });
  assert.equal(reply.prevKv?.value, 'old');
  await first.run('kv.put', put('a', 'newer'));
  assert.deepEqual(
    await second.run('kv.put', put('a', 'new', { prevKv: true }), { once: once(1) }),
    reply,
  );
  const { kvs } = await second.run('kv.range', all);
  assert.deepEqual(
    kvs.map(({ key, value }) => [key, value]),
    [['a', 'newer']],
  );
});

test('a repeated transaction gets the results of the branch that ran', async () => {
  const { first, second, once } = await setUp();
  await first.run('kv.put', put('a', 'old'));
  const operations: TxnOperation[] = [
    { type: 'range', request: all },
    { type: 'put', request: put('b', 'new') },
    { type: 'deleteRange', request: { key: bytes('a'), rangeEnd: bytes(''), prevKv: true } },
    { type: 'range', request: all },
  ];
  const request: TxnRequest = {
    compares: [{ ...all, key: bytes('b'), target: 'create', operator: '=', operand: 0 }],
    success: operations,
    failure: [{ type: 'put', request: put('failed') }],
  };
  const options = { once: once(1) };
  const reply = await first.run('kv.txn', request, options);
  assert.equal(reply.succeeded, true);
  assert.equal(reply.results.length, operations.length);
  assert.deepEqual(await second.run('kv.txn', request, options), reply);
});

test('writes of an expired client are refused and do not run', async () => {
  const { store, first, clientId, once } = await setUp();
  store.expire(clientId);
  await assert.rejects(first.run('kv.put', put('a'), { once: once(1) }), code('client_expired'));
  assert.equal((await first.run('kv.range', all)).count, 0);
});

test('a repeated write is reply_evicted with its revision if its history is compacted', async () => {
  const { store, first, once } = await setUp();
  const request = put('a', '', { prevKv: true });
  const { stamp } = await first.run('kv.put', request, { once: once(1) });
  await first.run('kv.compact', { revision: stamp.revision, physical: false });
  await assert.rejects(first.run('kv.put', request, { once: once(1) }), {
    code: 'reply_evicted',
    revision: stamp.revision,
  });
  assert.equal(store.revision, stamp.revision);
});

test('receipts of acknowledged writes are deleted, and late copies of these writes do not run', async () => {
  const { store, first, second, clientId, once } = await setUp();
  for (let sequence = 1; sequence <= 200; sequence++) {
    await first.run('kv.put', put('a', `${sequence}`), { once: once(sequence, sequence) });
  }
  const kept = (await store.run('lease.timeToLive', { id: clientId, keys: true })).keys.length;
  assert.ok(kept <= 66, `${kept} keys are attached to the client`);
  const { revision } = store;
  await assert.rejects(
    second.run('kv.put', put('a', '7'), { once: once(7, 7) }),
    code('reply_evicted'),
  );
  assert.equal(store.revision, revision);
});

test('a write that its client has given up does not run after a later write', async () => {
  for (const isSameGateway of [true, false]) {
    const { first, second, once } = await setUp();
    const later = isSameGateway ? first : second;
    await first.run('kv.put', put('a', '1'), { once: once(1) });
    // This write fails, so it must not count as the one that has closed the gap.
    await assert.rejects(later.run('kv.put', put('a', '3', { lease: '9' }), { once: once(3, 3) }));
    await later.run('kv.put', put('a', '4'), { once: once(4, 4) });
    for (const sequence of [2, 3]) {
      const late = first.run('kv.put', put('a', 'late'), { once: once(sequence, sequence) });
      await assert.rejects(late, code('reply_evicted'));
    }
    assert.equal((await first.run('kv.range', all)).kvs[0]?.value, '4');
  }
});

test('writes that all have a receipt are not acknowledged one by one', async () => {
  const { store, first, once } = await setUp();
  for (const [sequence, ackedBelow] of [
    [2, 1],
    [1, 1],
    [3, 3],
    [4, 4],
  ] as const)
    await first.run('kv.put', put('a'), { once: once(sequence, ackedBelow) });
  const { kvs } = await store.run('kv.range', all);
  assert.equal(kvs.filter(({ key }) => /\/a\d$/.test(key)).length, 4);
});

test('a client with too many unacknowledged writes is refused', async () => {
  const { first, once } = await setUp();
  await first.run('kv.put', put('a'), { once: once(256) });
  await assert.rejects(
    first.run('kv.put', put('a'), { once: once(257) }),
    code('too_many_requests'),
  );
});

test('writes renew the lease of their client once in a third of its TTL', async () => {
  const { store, clientId, once } = await setUp();
  const renewed: string[] = [];
  const renewing = storeWith(store, {
    'lease.keepAlive': (request) => {
      renewed.push(request.id);
      return store.run('lease.keepAlive', request);
    },
  });
  let now = 0;
  const records = new ClientRecords(() => now);
  const gateway = new ExactlyOnceStore(renewing, records);
  for (const sequence of [1, 2, 3]) await gateway.run('kv.put', put('a'), { once: once(sequence) });
  assert.deepEqual(renewed, [clientId]);
  now += (clientTtl * 1000) / 3;
  for (const sequence of [4, 5]) await gateway.run('kv.put', put('a'), { once: once(sequence) });
  assert.deepEqual(renewed, [clientId, clientId]);
});

test('receipts are hidden from all ranges, and their keys are refused', async () => {
  const { store, first, once } = await setUp();
  await first.run('kv.put', put('a'), { once: once(1) });
  const range = { key: bytes('\0'), rangeEnd: bytes('\0') };
  const chunk = {
    ...range,
    after: bytes(''),
    revision: 0,
    limit: 0,
    bytesMax: 1e6,
    keysOnly: true,
  };
  assert.equal((await first.run('kv.scan', chunk)).kvs.length, 1);
  // Receipts are attached to a lease.
  const request: TxnRequest = {
    compares: [{ ...range, target: 'lease', operator: '=', operand: '0' }],
    success: [{ type: 'range', request: all }],
    failure: [],
  };
  const { succeeded, results } = await first.run('kv.txn', request);
  assert.equal(succeeded, true);
  assert.equal(results[0]?.type === 'range' && results[0].reply.count, 1);
  const before = (await store.run('kv.range', all)).count;
  assert.equal((await first.run('kv.deleteRange', { ...range, prevKv: false })).deleted, 1);
  assert.equal((await store.run('kv.range', all)).count, before - 1);
  for (const key of [receiptPrefix, '\xff', '\xff\xff']) {
    const refused = { code: 'invalid_params', message: /must not start with the byte 0xFF/ };
    await assert.rejects(first.run('kv.put', put(key)), refused);
    await assert.rejects(first.run('kv.range', { ...all, key: bytes(key) }), refused);
  }
});

test('requests without a number are single requests of the store', async () => {
  const { store, first } = await setUp();
  const { calls } = store;
  await first.run('kv.put', put('a'));
  await first.run('kv.deleteRange', { key: bytes('a'), rangeEnd: bytes(''), prevKv: false });
  await first.run('lease.grant', { id: '7', ttl: 60 });
  await first.run('lease.revoke', { id: '7' });
  assert.equal(store.calls, calls + 4);
});

test('a transaction that only reads has no receipt and can run again', async () => {
  const { first, second, once } = await setUp();
  const lock: TxnRequest = {
    compares: [
      { key: bytes('a'), rangeEnd: bytes(''), target: 'create', operator: '=', operand: 0 },
    ],
    success: [{ type: 'put', request: put('a', 'mine') }],
    failure: [{ type: 'range', request: all }],
  };
  const options = { once: once(1) };
  await first.run('kv.put', put('a', 'other'));
  assert.equal((await first.run('kv.txn', lock, options)).succeeded, false);
  await first.run('kv.deleteRange', { key: bytes('a'), rangeEnd: bytes(''), prevKv: false });
  assert.equal((await second.run('kv.txn', lock, options)).succeeded, true);
  await first.run('kv.deleteRange', { key: bytes('a'), rangeEnd: bytes(''), prevKv: false });
  assert.equal((await second.run('kv.txn', lock, options)).succeeded, true);
  assert.equal((await first.run('kv.range', all)).count, 0);
});

test('a repeated lease grant returns the first lease', async () => {
  const { store, first, second, once } = await setUp();
  const { id, ttl } = await first.run('lease.grant', { id: '0', ttl: 60 }, { once: once(1) });
  assert.match(id, /^[1-9]\d*$/);
  assert.ok(BigInt(id) < 2n ** 63n);
  const again = await second.run('lease.grant', { id: '0', ttl: 60 }, { once: once(1) });
  assert.deepEqual([again.id, again.ttl], [id, ttl]);
  assert.notEqual((await first.run('lease.grant', { id: '0', ttl: 60 }, { once: once(2) })).id, id);
  await store.run('lease.grant', { id: '7', ttl: 60 });
  for (const store of [first, second]) {
    await assert.rejects(
      store.run('lease.grant', { id: '7', ttl: 60 }, { once: once(3) }),
      code('lease_exists'),
    );
  }
});

test('a repeated revoke returns a revision without the keys of the lease', async () => {
  const { first, second, once } = await setUp();
  await first.run('lease.grant', { id: '7', ttl: 60 });
  await first.run('kv.put', put('a', '', { lease: '7' }));
  await first.run('lease.revoke', { id: '7' }, { once: once(1) });
  const { stamp } = await second.run('lease.revoke', { id: '7' }, { once: once(1) });
  const state = await first.run('kv.range', { ...all, revision: stamp.revision });
  assert.equal(state.count, 0);
  await assert.rejects(
    first.run('lease.revoke', { id: '7' }, { once: once(2) }),
    code('lease_not_found'),
  );
});

test('a repeated compaction succeeds, and one of another client is compacted', async () => {
  const { store, first, second, once } = await setUp();
  const request = { revision: store.revision, physical: false };
  await first.run('kv.compact', request, { once: once(1) });
  await second.run('kv.compact', request, { once: once(1) });
  for (const store of [first, second]) {
    await assert.rejects(store.run('kv.compact', request, { once: once(2) }), code('compacted'));
  }
});

test('a user without permission for the receipts is told the prefix', async () => {
  const { store, once } = await setUp();
  const denied = () => Promise.reject(new RequestError('permission_denied'));
  const withoutReceipts = storeWith(store, { 'kv.put': denied, 'kv.txn': denied });
  const gateway = new ExactlyOnceStore(withoutReceipts, new ClientRecords(() => 0));
  const refused = { code: 'permission_denied', message: /"readwrite" .* "\\xfflockstep\/"/ };
  await assert.rejects(gateway.run('client.register', {}), refused);
  await assert.rejects(gateway.run('kv.put', put('a'), { once: once(1) }), refused);
  const withReceipts = storeWith(store, {
    'kv.txn': (request, options) =>
      JSON.stringify(request).includes('secret') ? denied() : store.run('kv.txn', request, options),
  });
  await assert.rejects(
    new ExactlyOnceStore(withReceipts, new ClientRecords(() => 0)).run('kv.put', put('secret'), {
      once: once(1),
    }),
    { code: 'permission_denied', message: 'etcdserver: permission denied' },
  );
});

test('a numbered delete without space is refused with a way to free space', async () => {
  const { store, first, once } = await setUp();
  store.raise({ memberId: '7', alarm: 'nospace' });
  const request = { key: bytes('a'), rangeEnd: bytes(''), prevKv: false };
  const refused = { code: 'no_space', message: /space exceeded; .* "exactlyOnce: false"/ };
  await assert.rejects(first.run('kv.deleteRange', request, { once: once(1) }), refused);
  await assert.rejects(first.run('client.register', {}), refused);
  await first.run('kv.deleteRange', request);
});

/** A gateway without memory of earlier requests, as one user may use it. */
function gatewayFor(store: Store, name: string, token = name): ExactlyOnceStore {
  const writer = { token, name: async () => bytes(name) };
  return new ExactlyOnceStore(store, new ClientRecords(() => 0), writer);
}

test('[W-101] the numbers of a client belong to the user who registered it', async () => {
  const store = new TestStore();
  const ada = gatewayFor(store, 'ada');
  const { clientId } = await ada.run('client.register', {});
  const once = (sequence: number): Once => ({ clientId, sequence, ackedBelow: 1 });
  const root = gatewayFor(store, 'root');
  await assert.rejects(
    root.run('kv.put', put('a', 'of root'), { once: once(1) }),
    code('client_expired'),
  );
  await assert.rejects(
    root.run('lease.grant', { id: '0', ttl: 60 }, { once: once(1) }),
    code('client_expired'),
  );
  await ada.run('kv.put', put('a', 'of ada'), { once: once(1) });
  // A repeated write at another gateway, with a new token.
  await gatewayFor(store, 'ada', 'ada.2').run('kv.put', put('a', 'of ada'), { once: once(1) });
  assert.equal((await ada.run('kv.range', all)).kvs[0]?.version, 1);
});

test('a client that registered without a user belongs to the first user who writes with it', async () => {
  const { store, first, once } = await setUp();
  const ada = gatewayFor(store, 'ada');
  await ada.run('kv.put', put('a'), { once: once(1) });
  await assert.rejects(
    gatewayFor(store, 'bob').run('kv.put', put('a'), { once: once(2) }),
    code('client_expired'),
  );
  // The owner outlasts writes without a user, which delete receipts.
  await first.run('kv.put', put('a'), { once: once(2) });
  for (let sequence = 3; sequence <= 100; sequence++)
    await first.run('kv.put', put('a'), { once: once(sequence, sequence) });
  await assert.rejects(
    gatewayFor(store, 'bob').run('kv.put', put('a'), { once: once(101, 101) }),
    code('client_expired'),
  );
  await ada.run('kv.put', put('a'), { once: once(101, 101) });
});

test('the user of a client costs one request for each token', async () => {
  const store = new TestStore();
  const ada = gatewayFor(store, 'ada');
  const { clientId } = await gatewayFor(store, 'ada').run('client.register', {});
  const { calls } = store;
  for (const sequence of [1, 2, 3])
    await ada.run('kv.put', put('a'), { once: { clientId, sequence, ackedBelow: 1 } });
  // The check, three writes and a renewal of the lease.
  assert.equal(store.calls - calls, 5);
});

test('users cannot revoke the lease of a client, or attach keys to it', async () => {
  const store = new TestStore();
  const gateway = new ExactlyOnceStore(store, new ClientRecords(() => 0));
  const { clientId } = await gateway.run('client.register', {});
  const attached = put('a', '', { lease: clientId });
  const success = [{ type: 'put', request: attached } as const];
  for (const attempt of [
    gateway.run('lease.revoke', { id: clientId }),
    gateway.run('kv.put', attached),
    gateway.run('kv.txn', { compares: [], success, failure: [] }),
  ]) {
    await assert.rejects(attempt, code('lease_not_found'));
  }
  await gateway.run('kv.put', put('a'), { once: { clientId, sequence: 1, ackedBelow: 1 } });
});
