import assert from 'node:assert/strict';
import test from 'node:test';
import { type ByteString, limits } from '@lockstep/client/internal/protocol';
import type { Frame } from '../../../test/support/members/apis.ts';
import { TestStore } from '../../../test/support/members/test-store.ts';
import { JsonApi } from '../../src/api/json/json-api.ts';
import { batchJson } from '../../src/api/json/watch-events-json.ts';
import { ProtocolConnection } from '../../src/api/json/ws/protocol-connection.ts';
import { GatewayService } from '../../src/gateway/service.ts';
import type { Authenticator } from '../../src/service/auth/authenticator.ts';
import type { UpstreamUser } from '../../src/service/caller.ts';
import { anyone } from '../../src/service/caller.ts';
import { MemberService } from '../../src/service/member-service.ts';
import type { Service } from '../../src/service/service.ts';
import type { WatchBatch } from '../../src/store.ts';
import { asGatewayStore } from '../support/gateway-store.ts';

class Bench {
  readonly store = new TestStore();
  readonly sent: string[] = [];
  readonly readings: boolean[] = [];
  writable = true;
  finished = 0;
  readonly connection: ProtocolConnection;

  constructor(
    serviceOf = (store: TestStore): Service => new MemberService({ store, version: '0' }),
  ) {
    this.connection = new ProtocolConnection({
      api: new JsonApi(serviceOf(this.store)),
      caller: anyone,
      outlet: {
        send: (text) => this.sent.push(text),
        isWritable: () => this.writable,
        setReading: (reading) => this.readings.push(reading),
        finish: () => this.finished++,
      },
    });
  }

  call(id: number | undefined, method: string, params: object = {}): void {
    this.connection.receive(JSON.stringify({ jsonrpc: '2.0', id, method, params }));
  }

  frames(): Frame[] {
    return this.sent.map((text) => JSON.parse(text));
  }

  ids(): unknown[] {
    return this.frames().map(({ id }) => id);
  }
}

function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

test('[W-7] a connection runs 256 calls at a time, and reading pauses above that', async () => {
  const bench = new Bench();
  const most = limits.requestsInFlightMax;
  bench.store.hold();
  for (let id = 1; id <= most - 1; id++) bench.call(id, 'kv.put', { key: 'a', value: '1' });
  assert.deepEqual(bench.readings, []);
  for (let id = most; id <= most + 10; id++) bench.call(id, 'kv.put', { key: 'a', value: '1' });
  assert.deepEqual(bench.readings, [false]);
  assert.deepEqual(
    [bench.store.heldCalls, bench.connection.running, bench.connection.waiting],
    [most, most, 10],
  );
  bench.store.release();
  await settled();
  assert.equal(bench.sent.length, most + 10);
  assert.deepEqual(bench.readings, [false, true]);
  assert.deepEqual([bench.connection.running, bench.connection.waiting], [0, 0]);
});

test('[W-7] each call of a batch counts towards the limit', async () => {
  const bench = new Bench();
  bench.store.hold();
  const put = { jsonrpc: '2.0', id: 1, method: 'kv.put', params: { key: 'a', value: '1' } };
  for (let n = 0; n < 5; n++) bench.connection.receive(JSON.stringify(Array(64).fill(put)));
  assert.deepEqual([bench.connection.running, bench.connection.waiting], [256, 64]);
  bench.store.release();
  await settled();
  assert.equal(bench.sent.length, 320);
});

test('[W-7] thousands of pending error responses are sent without recursion', async () => {
  const bench = new Bench();
  bench.writable = false;
  const batch = JSON.stringify(Array(64).fill(1));
  for (let n = 0; n < 500; n++) bench.connection.receive(batch);
  assert.equal(bench.connection.waiting, 500 * 64);
  bench.writable = true;
  bench.connection.drained();
  assert.equal(bench.sent.length, 500 * 64);
});

test('[W-4] each call of a batch gets its own response when it completes', async () => {
  const bench = new Bench();
  bench.store.hold();
  bench.connection.receive(
    JSON.stringify([
      { jsonrpc: '2.0', id: 1, method: 'kv.put', params: { key: 'a', value: '1' } },
      { jsonrpc: '2.0', id: 2, method: 'maintenance.status' },
      { jsonrpc: '2.0', id: 3, method: 'kv.nothing' },
      7,
    ]),
  );
  await settled();
  assert.deepEqual(bench.ids(), [3, null, 2]);
  bench.store.release();
  await settled();
  assert.deepEqual(bench.ids(), [3, null, 2, 1]);
});

test('[W-8] a connection with a full send buffer stops reading and starting calls, then continues', async () => {
  const bench = new Bench();
  bench.writable = false;
  bench.call(1, 'kv.put', { key: 'a', value: '1' });
  assert.deepEqual([bench.store.calls, bench.readings], [0, [false]]);
  bench.writable = true;
  bench.connection.drained();
  await settled();
  assert.deepEqual([bench.ids(), bench.readings], [[1], [false, true]]);
});

test('[W-8] a response that fills the send buffer pauses reading', async () => {
  const bench = new Bench();
  bench.call(1, 'kv.put', { key: 'a', value: '1' });
  bench.writable = false;
  await settled();
  assert.deepEqual([bench.ids(), bench.readings], [[1], [false]]);
});

test('[W-8] large responses are encoded one by one when the send buffer has space', async () => {
  const bench = new Bench();
  bench.call(0, 'kv.put', { key: 'a', value: 'x'.repeat(limits.unsentBytesMax) });
  await settled();
  bench.store.hold();
  for (let id = 1; id <= 3; id++) bench.call(id, 'kv.range', { key: 'a' });
  await settled();
  bench.writable = false;
  bench.store.release();
  await settled();
  assert.deepEqual(bench.ids(), [0]);
  for (let id = 1; id <= 3; id++) {
    bench.writable = true;
    bench.connection.drained();
    bench.writable = false;
    // The member pauses between large responses.
    while (bench.sent.length <= id) await settled();
    await settled();
    assert.equal(bench.sent.length, 1 + id);
  }
  bench.writable = true;
  bench.connection.drained();
  assert.equal(bench.connection.running, 0);
});

test('[W-8] responses that complete in the same event loop iteration are not all encoded together', async () => {
  const bench = new Bench();
  bench.call(0, 'kv.put', { key: 'a', value: 'x'.repeat(limits.unsentBytesMax) });
  await settled();
  bench.store.hold();
  for (let id = 1; id <= 50; id++) bench.call(id, 'kv.range', { key: 'a' });
  await settled();
  const send = bench.sent.push.bind(bench.sent);
  bench.sent.push = (text) => {
    bench.writable = false;
    return send(text);
  };
  bench.store.release();
  await settled();
  assert.deepEqual(bench.ids(), [0, 1]);
});

test('[W-36] watches continue without a gap after the send buffer was full', async () => {
  const bench = new Bench();
  bench.call(1, 'watch.create', { key: 'a' });
  const other = new Bench();
  Object.assign(other, { store: bench.store });
  const api = new JsonApi(new MemberService({ store: bench.store, version: '0' }));
  const put = (value: string) => api.call('kv.put', { key: 'a', value }, { caller: anyone });
  await put('1');
  bench.writable = false;
  for (const value of ['2', '3', '4']) await put(value);
  assert.equal(bench.sent.length, 2);
  bench.writable = true;
  bench.connection.drained();
  assert.deepEqual(
    bench
      .frames()
      .slice(1)
      .map(({ params }) => params.revision),
    [2, 3, 4, 5],
  );
});

test('[W-31] events that are ready when a watch is created follow the response', () => {
  const bench = new Bench();
  const api = new JsonApi(new MemberService({ store: bench.store, version: '0' }));
  void api.call('kv.put', { key: 'a', value: '1' }, { caller: anyone });
  bench.call(1, 'watch.create', { key: 'a', startRevision: 2 });
  assert.deepEqual(
    bench.frames().map(({ id, method }) => id ?? method),
    [1, 'watch.events'],
  );
});

test('[W-31] a failed watch.create does not delay other watches', () => {
  const bench = new Bench();
  bench.call(1, 'watch.create', { key: 'a', watchId: 1 });
  bench.call(2, 'watch.create', { key: 'a', watchId: 1 });
  const api = new JsonApi(new MemberService({ store: bench.store, version: '0' }));
  void api.call('kv.put', { key: 'a', value: '1' }, { caller: anyone });
  assert.equal(bench.frames().at(-1)?.method, 'watch.events');
});

test('[W-34] the id of a canceled watch can be reused', () => {
  const bench = new Bench();
  bench.call(1, 'watch.create', { key: 'a', watchId: 5 });
  bench.store.endWatches('no_leader');
  bench.call(2, 'watch.create', { key: 'a', watchId: 5 });
  assert.deepEqual(
    bench.frames().map(({ id, method }) => id ?? method),
    [1, 'watch.end', 2],
  );
  assert.equal(bench.frames()[2]?.error, undefined);
});

test('[W-30] a connection has at most 10,000 watches', () => {
  const bench = new Bench();
  const most = limits.watchesPerConnectionMax;
  // Starts the watches in the future, because the in-memory store searches all watches for each
  // event.
  bench.writable = true;
  for (let id = 1; id <= most; id++) bench.call(id, 'watch.create', { key: 'a', startRevision: 9 });
  bench.call(0, 'watch.create', { key: 'a' });
  assert.equal(bench.frames().at(-1)?.error?.data.code, 'too_many_requests');
});

test('[W-32] a batch of events is encoded once for all connections', () => {
  let reads = 0;
  const kv = {
    get key() {
      reads++;
      return 'a' as ByteString;
    },
    value: '1' as ByteString,
    createRevision: 2,
    modRevision: 2,
    version: 1,
    lease: '0',
  };
  const batch: WatchBatch = { revision: 2, events: [{ kv, prevKv: undefined }], more: false };
  const first = batchJson(batch);
  const readOnce = reads;
  assert.equal(batchJson(batch), first);
  assert.equal(reads, readOnce);
  assert.ok(readOnce > 0);
});

test('[W-13] a stopping connection cancels watches, completes running calls, drops waiting calls, and then closes', async () => {
  const bench = new Bench();
  bench.call(1, 'watch.create', { key: 'a' });
  bench.call(2, 'watch.create', { key: 'b', startRevision: 1 });
  bench.call(undefined, 'kv.put', { key: 'a', value: '1' });
  await settled();
  bench.sent.length = 0;
  bench.store.hold();
  bench.call(3, 'kv.put', { key: 'c', value: '1' });
  bench.connection.stop();
  bench.call(4, 'kv.put', { key: 'd', value: '1' });
  assert.equal(bench.finished, 0);
  const frames = bench.frames();
  assert.deepEqual(
    frames.slice(0, 2).map(({ params }) => params),
    [
      { watchId: 1, reason: 'server_stopped', resumeRevision: 3 },
      { watchId: 2, reason: 'server_stopped', resumeRevision: 3 },
    ],
  );
  assert.equal(frames.length, 2);
  bench.store.release();
  await settled();
  // The running put got a response. The later put neither ran nor got a response.
  assert.equal(bench.frames().at(-1)?.id, 3);
  assert.equal(bench.frames().at(-1)?.result.header.revision, 3);
  assert.equal(bench.finished, 1);
  assert.equal(bench.store.watchers, 0);
});

test('a closed connection sends nothing and cancels its watches', async () => {
  const bench = new Bench();
  bench.call(1, 'watch.create', { key: 'a' });
  bench.store.hold();
  bench.call(2, 'kv.put', { key: 'a', value: '1' });
  bench.connection.close();
  bench.store.release();
  await settled();
  bench.call(3, 'maintenance.status');
  assert.deepEqual(bench.ids(), [1]);
  assert.equal(bench.store.watchers, 0);
});

test('[W-40] an unexpected error is reported, and the client gets the code internal', async () => {
  const bench = new Bench();
  bench.store.failure = new RangeError('an internal secret');
  bench.call(1, 'kv.put', { key: 'a', value: '1' });
  await settled();
  assert.deepEqual(bench.frames()[0]?.error?.data, {
    code: 'internal',
    retryable: false,
    ambiguous: true,
  });
  assert.ok(!bench.sent[0]?.includes('secret'));
});

test('[W-41] an error has the fields retryable and ambiguous', async () => {
  const bench = new Bench();
  bench.store.hasLeader = false;
  bench.call(1, 'kv.range', { key: 'a' });
  await settled();
  assert.deepEqual(bench.frames()[0]?.error?.data, {
    code: 'no_leader',
    retryable: true,
    ambiguous: false,
  });
});

test('a call without permission is refused before it reaches the store', async () => {
  const store = new TestStore();
  const api = new JsonApi(new MemberService({ store, version: '0' }));
  const seen: string[] = [];
  const caller = {
    name: 'reader',
    permits: ({ action }: { action: string }) => {
      seen.push(action);
      return action === 'read';
    },
  };
  const denied = { code: 'permission_denied' };
  await assert.rejects(api.call('kv.put', { key: 'a', value: '' }, { caller }), denied);
  await assert.rejects(api.call('kv.deleteRange', { prefix: '' }, { caller }), denied);
  await assert.rejects(api.call('maintenance.moveLeader', { targetId: '7' }, { caller }), denied);
  await api.call('kv.range', { key: 'a' }, { caller });
  assert.deepEqual(seen, ['write', 'write', 'administer', 'read']);
  assert.equal(store.calls, 1);
});

test('at a gateway, the watches of a connection continue with the token of its next login', async () => {
  const authentication = {
    requireEnabled: () => {},
    login: async (name: string, token: string) => ({ name, token, expiresInMs: 1_000 }),
    identify: ({ token = '' }) => {
      const [name = ''] = token.split('.');
      const identity = { user: name, revision: 0, expiresAtMs: undefined };
      return { name, identity, permits: undefined, upstreamUser: { name, token } };
    },
  } as unknown as Authenticator;
  const users: (UpstreamUser | undefined)[] = [];
  const bench = new Bench((own) => {
    const store = asGatewayStore(own, (call, user) => call === 'create' && users.push(user));
    return new GatewayService({ store, version: '0', authentication });
  });
  for (const password of ['ada.1', 'ada.2', 'ada.3', 'bob.1']) {
    bench.call(1, 'auth.login', { name: password.slice(0, 3), password });
    await settled();
    bench.call(2, 'watch.create', { key: 'a' });
    await settled();
  }
  const tokens = users.map((user) => user?.token);
  assert.deepEqual(tokens, ['ada.3', 'ada.3', 'ada.3', 'bob.1']);
});
