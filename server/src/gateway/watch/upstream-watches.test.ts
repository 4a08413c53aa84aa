import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RequestError } from '@lockstep/client/internal/protocol';
import { bytes } from '../../../test/support/fake-etcd.ts';
import { UpstreamWatchRig as Rig } from '../../../test/support/upstream-watch-rig.ts';
import { noLease, type WatchBatch } from '../../core/model.ts';
import type { UpstreamUser } from '../../service/caller.ts';
import type { WatchRequest } from '../../store.ts';
import { receiptPrefix } from '../exactly-once/hide-receipts.ts';

const ada: UpstreamUser = { name: 'ada', token: 'ada.1' };
const prefix: WatchRequest = {
  ranges: [{ key: bytes('a'), rangeEnd: bytes('b') }],
  startRevision: 0,
  prevKv: false,
  noPut: false,
  noDelete: false,
  keysOnly: false,
  progressNotify: false,
  credits: undefined,
};

class Client {
  readonly received: string[] = [];
  readonly rig: Rig;
  readonly stream;
  isReady = true;

  constructor(rig: Rig, options: { readonly staysWithoutLeader?: boolean } = {}) {
    this.rig = rig;
    this.stream = rig.watches.openWatchStream({
      ...options,
      ready: () => this.isReady,
      events: (ids, batch) => this.received.push(`${ids} at ${batch.revision}: ${keysOf(batch)}`),
      progress: (ids, revision) => this.received.push(`${ids} reached ${revision}`),
      ended: (id, { reason, resumeRevision, needsLogin }) => {
        const login = needsLogin === true ? ', log in' : '';
        this.received.push(`${id} ended: ${reason}, resume at ${resumeRevision}${login}`);
      },
    });
  }

  async watch(
    id: number,
    request: Partial<WatchRequest> = {},
    user: UpstreamUser | undefined = ada,
  ): Promise<number> {
    await this.stream.prepare({ ...prefix, ...request }, user);
    const start = this.stream.create(id, { ...prefix, ...request }, user);
    await this.rig.clock.settle();
    return start;
  }

  resume(): void {
    this.isReady = true;
    this.stream.resume();
  }
}

function keysOf({ events }: WatchBatch): string {
  return events.map(({ kv }) => (kv.version === 0 ? `-${kv.key}` : kv.key)).join();
}

test('a thousand clients that watch one prefix cost the cluster one watch', async () => {
  const rig = new Rig();
  rig.put('a');
  const clients = Array.from({ length: 1_000 }, () => new Client(rig));
  await Promise.all(clients.map((client) => client.watch(7)));
  rig.put('a', 'b');
  await rig.pass();
  for (const { received } of clients) assert.deepEqual(received, ['7 at 3: a']);
  assert.equal(rig.etcd.created, 1);
  assert.deepEqual(rig.watches.counts(), {
    streams: 1_000,
    watches: 1_000,
    behind: 0,
    upstream: 1,
  });
  rig.watches.close();
});

test('a watch of all keys does not deliver receipts', async () => {
  const rig = new Rig();
  const client = new Client(rig);
  await client.watch(1, { ranges: [{ key: bytes('\0'), rangeEnd: bytes('\0') }] });
  rig.put('a', `${receiptPrefix}7/a1`);
  await rig.pass();
  assert.deepEqual(client.received, ['1 at 2: a']);
  const ranges = [{ key: receiptPrefix, rangeEnd: bytes('') }];
  await assert.rejects(client.watch(2, { ranges }), { code: 'invalid_params' });
  rig.watches.close();
});

test('watches continue without a gap after the upstream call was lost', async () => {
  const rig = new Rig();
  const client = new Client(rig);
  assert.equal(await client.watch(1), 2);
  rig.put('a1');
  await rig.pass();
  rig.etcd.disconnect();
  rig.put('a2');
  await rig.pass(300);
  rig.put('a3');
  await rig.pass();
  assert.deepEqual(client.received, ['1 at 2: a1', '1 at 3: a2', '1 at 4: a3']);
  assert.equal(rig.etcd.created, 2);
  rig.watches.close();
});

test('a slow client receives all events, also those that were dropped from the log', async () => {
  const rig = new Rig({ logBytesMax: 1_000 });
  const [fast, slow] = [new Client(rig), new Client(rig)];
  await fast.watch(1);
  await slow.watch(1);
  slow.isReady = false;
  for (let count = 0; count < 50; count++) rig.put(`a${count}`);
  await rig.pass();
  assert.deepEqual([fast.received.length, slow.received.length], [50, 0]);
  assert.equal(rig.watches.counts().behind, 1);
  slow.resume();
  await rig.pass(1_000);
  assert.deepEqual(slow.received, fast.received);
  assert.equal(rig.etcd.created, 2);
  assert.deepEqual(rig.watches.counts(), { streams: 2, watches: 2, behind: 0, upstream: 1 });
  rig.watches.close();
});

test('a thousand clients that resume at different revisions soon cost one watch', async () => {
  const rig = new Rig();
  for (let count = 0; count < 500; count++) rig.put(`a${count}`);
  const clients = Array.from({ length: 1_000 }, () => new Client(rig));
  const starts = clients.map((_, at) => 2 + ((at * 7) % 500));
  await Promise.all(
    clients.map((client, at) => client.watch(1, { startRevision: starts[at] ?? 0 })),
  );
  await rig.pass(1_000);
  for (const [at, { received }] of clients.entries()) {
    assert.equal(received.length, 502 - (starts[at] ?? 0));
    assert.equal(received[0], `1 at ${starts[at]}: a${(starts[at] ?? 0) - 2}`);
  }
  assert.equal(rig.watches.counts().upstream, 1);
  assert.ok(rig.etcd.created <= 2, `${rig.etcd.created} upstream watches were created`);
  rig.watches.close();
});

test('a watch of past events joins the other watches when it has caught up, also without new events', async () => {
  const rig = new Rig();
  rig.put('a1');
  rig.put('b');
  const client = new Client(rig);
  await client.watch(1);
  await rig.pass();
  await client.watch(2, { startRevision: 1 });
  await rig.pass(1_000);
  assert.deepEqual(client.received, ['2 at 2: a1']);
  assert.equal(rig.watches.counts().upstream, 1);
  rig.put('a2');
  await rig.pass();
  assert.deepEqual(client.received, ['2 at 2: a1', '1,2 at 4: a2']);
  rig.watches.close();
});

test('a watch of a compacted revision is refused with the compact revision', async () => {
  const rig = new Rig();
  for (let count = 0; count < 10; count++) rig.put('a');
  rig.etcd.compact(6);
  const client = new Client(rig);
  await assert.rejects(client.watch(1, { startRevision: 5 }), {
    code: 'compacted',
    compactRevision: 6,
  });
  await client.watch(2, { startRevision: 6 });
  await rig.pass(200);
  assert.equal(client.received[0], '2 at 6: a');
  assert.equal(client.received.length, 6);
  rig.watches.close();
});

test('watches end when their next revision was compacted during an outage', async () => {
  const rig = new Rig();
  const client = new Client(rig);
  await client.watch(1);
  await client.watch(2, { startRevision: 9 });
  await rig.pass();
  rig.etcd.disconnect();
  for (let count = 0; count < 10; count++) rig.put('a');
  rig.etcd.compact(8);
  await rig.pass(500);
  assert.deepEqual(client.received, [
    '1 ended: compacted, resume at 8',
    '2 at 9: a',
    '2 at 10: a',
    '2 at 11: a',
  ]);
  rig.watches.close();
});

test('a transaction in two ranges is delivered as one revision, and each event once', async () => {
  for (const answersEarly of [false, true]) {
    const rig = new Rig();
    rig.etcd.answersEarly = answersEarly;
    const client = new Client(rig);
    const ranges = [
      { key: bytes('a'), rangeEnd: bytes('c') },
      { key: bytes('b'), rangeEnd: bytes('d') },
      { key: bytes('x'), rangeEnd: bytes('') },
    ];
    await client.watch(1, { ranges });
    await rig.pass(500);
    rig.put('a', 'b', 'x');
    rig.put('x');
    rig.put('b');
    await rig.pass(500);
    assert.deepEqual(client.received, ['1 at 2: a,b,x', '1 at 3: x', '1 at 4: b']);
    assert.equal(rig.etcd.watches, 2);
    rig.watches.close();
  }
});

test('watches end when the permission of their user is revoked', async () => {
  const rig = new Rig();
  const client = new Client(rig);
  await client.watch(1);
  await client.watch(2, {}, { name: 'bob', token: 'bob.1' });
  await rig.pass();
  assert.equal(rig.etcd.watches, 2);
  rig.etcd.refused.add('ada');
  await assert.rejects(client.watch(3), { code: 'permission_denied' });
  await rig.pass(60_000);
  rig.put('a');
  await rig.pass();
  assert.deepEqual(client.received, ['1 ended: permission_denied, resume at 2', '2 at 2: a']);
  rig.watches.close();
});

test('watches end after some seconds without a member, unless their client waits', async () => {
  const rig = new Rig();
  const [one, patient] = [new Client(rig), new Client(rig, { staysWithoutLeader: true })];
  await one.watch(1);
  await patient.watch(1);
  await rig.pass();
  rig.etcd.isReachable = false;
  rig.etcd.disconnect();
  await rig.pass(4_000);
  assert.deepEqual(one.received, []);
  await rig.pass(2_000);
  const end = '1 ended: no_leader, resume at 2';
  assert.deepEqual(one.received, [end]);
  // The client resumes, and its watch waits for a member.
  one.stream.create(2, { ...prefix, startRevision: 2 }, ada);
  await rig.pass(20_000);
  assert.deepEqual(one.received, [end]);
  rig.put('a');
  rig.etcd.isReachable = true;
  await rig.pass(3_000);
  assert.deepEqual(one.received, [end, '2 at 2: a']);
  assert.deepEqual(patient.received, ['1 at 2: a']);
  rig.watches.close();
});

test('a client learns when its watches have received all events', async () => {
  for (const answersEarly of [false, true]) {
    const rig = new Rig();
    rig.etcd.answersEarly = answersEarly;
    const client = new Client(rig);
    await client.watch(1);
    await rig.pass();
    rig.put('b');
    rig.put('a');
    rig.put('b');
    client.stream.whenSynced((revision) => client.received.push(`synced at ${revision}`));
    await rig.pass(500);
    assert.deepEqual(client.received, ['1 at 3: a', 'synced at 4']);
    rig.watches.close();
  }
});

test('progress notifications are sent to watches without events, and cost no requests otherwise', async () => {
  const rig = new Rig();
  const client = new Client(rig);
  await client.watch(1, { progressNotify: true });
  await client.watch(2);
  await rig.pass();
  rig.put('b');
  await rig.pass(11_000);
  assert.deepEqual(client.received, ['1 reached 2']);
  rig.put('a');
  await rig.pass(10_000);
  assert.deepEqual(client.received, ['1 reached 2', '1,2 at 3: a']);
  rig.watches.close();
});

test('a watch receives as many revisions as it has credits', async () => {
  const rig = new Rig();
  const client = new Client(rig);
  await client.watch(1, { credits: 1 });
  await rig.pass();
  for (const key of ['a1', 'a2', 'a3', 'a4']) rig.put(key);
  await rig.pass();
  assert.deepEqual(client.received, ['1 at 2: a1']);
  client.stream.credit(1, 2);
  await rig.pass(500);
  assert.deepEqual(client.received, ['1 at 2: a1', '1 at 3: a2', '1 at 4: a3']);
  rig.watches.close();
});

test('an upstream watch closes some seconds after its last client', async () => {
  const rig = new Rig();
  const client = new Client(rig);
  await client.watch(1);
  await rig.pass();
  client.stream.close();
  await rig.pass(4_000);
  assert.equal(rig.etcd.watches, 1);
  await rig.pass(2_000);
  assert.equal(rig.etcd.watches, 0);
  rig.watches.close();
});

test('a watch of two ranges reads a long history in one of them with limited memory', async () => {
  const rig = new Rig({ waitingBytesMax: 3_000 });
  rig.etcd.unreadMax = 2;
  const value = bytes('x'.repeat(1_000));
  for (let count = 0; count < 30; count++) {
    rig.etcd.write((txn) => txn.put({ key: bytes('a'), value, lease: noLease }));
  }
  const client = new Client(rig);
  const ranges = ['a', 'c'].map((key) => ({ key: bytes(key), rangeEnd: bytes('') }));
  await client.watch(1, { ranges, startRevision: 2 });
  await rig.pass(5_000);
  rig.put('a', 'c');
  await rig.pass(500);
  const expected = Array.from({ length: 30 }, (_, at) => `1 at ${at + 2}: a`);
  assert.deepEqual(client.received, [...expected, '1 at 32: a,c']);
  assert.ok(rig.etcd.created > 2, 'the watch of the long history was paused');
  rig.watches.close();
});

test('a client reads a revision again if the cluster sent an event too late', async () => {
  const rig = new Rig();
  const client = new Client(rig);
  const ranges = ['a', 'c'].map((key) => ({ key: bytes(key), rangeEnd: bytes('') }));
  await client.watch(1, { ranges });
  await rig.pass();
  rig.etcd.stuckWatch = 1;
  rig.put('a');
  rig.put('c');
  await rig.pass(500);
  rig.etcd.stuckWatch = undefined;
  await rig.pass();
  assert.deepEqual(client.received, ['1 at 3: c', '1 ended: no_leader, resume at 2']);
  await client.watch(2, { ranges, startRevision: 2 });
  await rig.pass(1_000);
  assert.deepEqual(client.received.slice(2), ['2 at 2: a', '2 at 3: c']);
  rig.watches.close();
});

/** Refuses the tokens in `invalid`, and counts the requests for each token. */
function rigWithTokens() {
  const invalid = new Set<string>();
  const checked = new Map<string, number>();
  const rig = new Rig({
    authorize: async (user) => {
      const token = user?.token ?? '';
      checked.set(token, (checked.get(token) ?? 0) + 1);
      if (invalid.has(token)) throw new RequestError('invalid_auth_token');
    },
  });
  return { rig, invalid, checked };
}

test('each watch ends when its own token is refused, and the others of the same user continue', async () => {
  const { rig, invalid } = rigWithTokens();
  const [thief, owner] = [new Client(rig), new Client(rig)];
  await thief.watch(1, {}, { name: 'ada', token: 'stolen' });
  await owner.watch(2, {}, { name: 'ada', token: 'new' });
  await rig.pass();
  assert.equal(rig.etcd.watches, 1);
  invalid.add('stolen');
  await rig.pass(60_000);
  rig.put('a');
  await rig.pass();
  assert.deepEqual(thief.received, ['1 ended: permission_denied, resume at 2, log in']);
  assert.deepEqual(owner.received, ['2 at 2: a']);
  rig.watches.close();
});

test('an upstream watch that is refused continues with the token of another client', async () => {
  const { rig, invalid } = rigWithTokens();
  const client = new Client(rig);
  for (const id of [1, 2, 3]) await client.watch(id, {}, { name: 'ada', token: `ada.${id}` });
  await rig.pass();
  invalid.add('ada.3').add('ada.2');
  rig.etcd.refusedTokens = invalid;
  rig.etcd.disconnect();
  await rig.pass(500);
  assert.deepEqual(client.received, [
    '2 ended: permission_denied, resume at 2, log in',
    '3 ended: permission_denied, resume at 2, log in',
  ]);
  rig.put('a');
  await rig.pass();
  assert.equal(client.received[2], '1 at 2: a');
  rig.watches.close();
});

test('a check costs one request for each token and one for each set of ranges', async () => {
  const { rig, checked } = rigWithTokens();
  const clients = Array.from({ length: 100 }, () => new Client(rig));
  for (const [at, client] of clients.entries()) {
    const user = { name: 'ada', token: `ada.${at}` };
    for (const id of [1, 2, 3, 4]) {
      await client.watch(id, { ranges: [{ key: bytes(`a${id}`), rangeEnd: bytes('') }] }, user);
    }
  }
  checked.clear();
  await rig.pass(60_000);
  assert.equal(checked.size, 100);
  const requests = [...checked.values()].reduce((sum, count) => sum + count, 0);
  assert.equal(requests, 104);
  rig.watches.close();
});

test('watches without a user end when authentication is enabled', async () => {
  let isEnabled = false;
  const rig = new Rig({
    authorize: async () => {
      if (isEnabled) throw new RequestError('user_name_empty');
    },
  });
  const client = new Client(rig);
  await client.watch(1, {}, undefined);
  await rig.pass();
  isEnabled = true;
  await rig.pass(60_000);
  assert.deepEqual(client.received, ['1 ended: permission_denied, resume at 2, log in']);
  rig.watches.close();
});

test('a revision with many events is delivered in parts, as fast as the client takes them', async () => {
  const rig = new Rig();
  const parts: string[] = [];
  let isReady = true;
  const stream = rig.watches.openWatchStream({
    ready: () => isReady,
    events: (_ids, { events, more }) => {
      parts.push(`${events.length}${more ? ' and more' : ''}`);
      isReady = false;
    },
    progress: () => {},
    ended: () => {},
  });
  await stream.prepare(prefix, ada);
  stream.create(1, prefix, ada);
  await rig.pass();
  rig.put(...Array.from({ length: 2_500 }, (_, at) => `a${at}`));
  for (const count of [1, 2, 3]) {
    await rig.pass();
    assert.equal(parts.length, count);
    isReady = true;
    stream.resume();
  }
  await rig.pass();
  assert.deepEqual(parts, ['1000 and more', '1000 and more', '500']);
  rig.watches.close();
});
