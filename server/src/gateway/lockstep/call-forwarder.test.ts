import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { formatNotification, RequestError } from '@lockstep/client/internal/protocol';
import { WebSocketServer } from 'ws';
import { SteppedClock } from '../../../test/support/stepped-clock.ts';
import { CallForwarder, type CallForwarderOptions } from './call-forwarder.ts';

const header = { clusterId: '7', memberId: '1', revision: 1, term: 1 };

/** A member that answers each call with its name as `memberId`, unless a test replaces `answer`. */
class ScriptedMember {
  readonly url: string;
  readonly calls: string[] = [];
  /** The response to a status request on a link; undefined for none. */
  status: object | undefined;
  answer = (_request: IncomingMessage, response: ServerResponse): void => {
    response.end(JSON.stringify({ header: { ...header, memberId: this.#name } }));
  };
  readonly #name: string;
  readonly #heartbeat: object;
  readonly #sockets = new Set<Socket>();
  readonly #links: WebSocketServer;
  readonly #server;

  private constructor(name: string, heartbeat: object, server: ReturnType<typeof createServer>) {
    this.#name = name;
    this.#heartbeat = heartbeat;
    this.#server = server;
    this.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    server.on('connection', (socket) => this.#sockets.add(socket));
    server.on('request', (request, response) => {
      this.calls.push(`${request.url} ${request.headers.authorization ?? '-'}`);
      request.resume().on('end', () => this.answer(request, response));
    });
    this.#links = new WebSocketServer({ server, path: '/v1/ws' });
    this.#links.on('connection', (link) => {
      this.beat();
      link.on(
        'message',
        () => this.status && link.send(JSON.stringify({ id: 1, result: this.status })),
      );
    });
  }

  static async start(t: TestContext, name: string, heartbeat = {}): Promise<ScriptedMember> {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const member = new ScriptedMember(name, heartbeat, server);
    t.after(() => member.kill());
    return member;
  }

  beat(changes = {}): void {
    const params = { clusterId: '7', memberId: this.#name, revision: 1, hasLeader: true };
    const all = { ...params, ...this.#heartbeat, ...changes };
    for (const link of this.#links.clients) link.send(formatNotification('heartbeat', all));
  }

  async kill(): Promise<void> {
    if (!this.#server.listening) return;
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
    await once(this.#server, 'close');
  }
}

interface Rig {
  readonly members: CallForwarder;
  readonly clock: SteppedClock;
  /** Returns the name of the member that ran the put. */
  put(): Promise<string>;
}

function open(
  t: TestContext,
  servers: readonly ScriptedMember[],
  options: Partial<CallForwarderOptions> = {},
): Rig {
  const clock = new SteppedClock();
  const replaced = (): never => assert.fail('the history was not replaced');
  const urls = servers.map(({ url }) => url);
  const members = new CallForwarder({
    urls,
    clock,
    clusterId: '7',
    replaced,
    health: () => new Map(),
    ...options,
  });
  t.after(() => members.close());
  const put = async (): Promise<string> => {
    const result = await members.call('kv.put', { key: 'a', value: '1' }, undefined, {});
    return result.header.memberId;
  };
  return { members, clock, put };
}

test('a call that a member did not receive runs at the next one', async (t) => {
  const [first, second] = [await ScriptedMember.start(t, 'a'), await ScriptedMember.start(t, 'b')];
  const { put } = open(t, [first, second]);
  const { answer } = first;
  first.answer = (request, response) => {
    // A kept connection could break after the gateway has sent the next call.
    response.setHeader('connection', 'close');
    answer(request, response);
  };
  assert.equal(await put(), 'a');
  await first.kill();
  assert.equal(await put(), 'b');
  assert.equal(second.calls.length, 1);
});

test('a write that may have run is not repeated, but a read is', async (t) => {
  const [first, second] = [await ScriptedMember.start(t, 'a'), await ScriptedMember.start(t, 'b')];
  const { members, put } = open(t, [first, second]);
  first.answer = () => void first.kill();
  await assert.rejects(put(), { code: 'timeout' });
  assert.equal(second.calls.length, 0);
  second.answer = (request, response) => {
    second.answer = (_, next) => next.end(JSON.stringify({ header, kvs: [], count: 0 }));
    request.socket.destroy();
    response.destroy();
  };
  const { count } = await members.call('kv.range', { key: 'a' }, undefined, {});
  assert.equal(count, 0);
  assert.equal(second.calls.length, 2);
});

test('the calls of a silent member fail after 5 s, and the next one runs elsewhere', async (t) => {
  const [first, second] = [await ScriptedMember.start(t, 'a'), await ScriptedMember.start(t, 'b')];
  const { put, clock } = open(t, [first, second]);
  const received = new Promise<void>((resolve) => {
    first.answer = () => resolve();
  });
  const lost = assert.rejects(put(), { code: 'timeout', message: /is not responding/ });
  await received;
  await clock.advance(5_000);
  await lost;
  assert.equal(await put(), 'b');
});

/** Lets real sockets deliver between the steps of the simulated clock. */
async function advanceSlowly(clock: SteppedClock, ms: number): Promise<void> {
  for (let left = ms; left > 0; left--) await clock.advance(1);
}

for (const [problem, status] of Object.entries({
  frozen: undefined,
  partitioned: { leaderId: null, unhealthy: 'no_leader' },
  stalled: { leaderId: '2', unhealthy: 'disk_stalled' },
})) {
  test(`a read moves from a ${problem} member within 3 s`, async (t) => {
    const [first, second] = [
      await ScriptedMember.start(t, 'a'),
      await ScriptedMember.start(t, 'b'),
    ];
    const { members, put, clock } = open(t, [first, second]);
    await put();
    Object.assign(first, { status, answer: () => {} });
    const read = members.call('kv.range', { key: 'a' }, undefined, {});
    await advanceSlowly(clock, 3_000);
    assert.equal(second.calls.length, 1);
    assert.equal((await read).header.memberId, 'b');
  });
}

for (const [setup, status, hasLeader] of [
  ['is healthy but slow', { leaderId: '2' }, true],
  ['has no leader, like the others', { leaderId: null, unhealthy: 'no_leader' }, false],
] as const) {
  test(`a write keeps waiting for a member that ${setup}`, async (t) => {
    const first = await ScriptedMember.start(t, 'a');
    const { put, clock } = open(t, [first, await ScriptedMember.start(t, 'b', { hasLeader })]);
    const { answer } = first;
    first.status = status;
    first.answer = (...call) => void advanceSlowly(clock, 6_000).then(() => answer(...call));
    assert.equal(await put(), 'a');
  });
}

test('a write that a corrupt member rejects runs at another one, if there is any', async (t) => {
  const [first, second] = [await ScriptedMember.start(t, 'a'), await ScriptedMember.start(t, 'b')];
  first.answer = (_, response) => {
    response.statusCode = 500;
    response.end(JSON.stringify({ error: new RequestError('corrupt').toWire() }));
  };
  assert.equal(await open(t, [first, second]).put(), 'b');
  await assert.rejects(open(t, [first]).put(), { code: 'corrupt' });
});

test('a member of another cluster or without a leader is not used if there is a better one', async (t) => {
  const foreign = await ScriptedMember.start(t, 'foreign', { clusterId: '8' });
  const alone = await ScriptedMember.start(t, 'alone', { hasLeader: false });
  const good = await ScriptedMember.start(t, 'good');
  assert.equal(await open(t, [foreign, alone, good]).put(), 'good');
  assert.equal(await open(t, [foreign, alone]).put(), 'alone');
  await assert.rejects(open(t, [foreign]).put(), {
    code: 'no_leader',
    message: /belongs to a different cluster \(8\)/,
  });
});

test('the gateway learns the history, and that another one has replaced it', async (t) => {
  const member = await ScriptedMember.start(t, 'a', { historyId: '5', formerClusterIds: ['6'] });
  const replaced = new Promise<void>((resolve) => {
    const { members, put } = open(t, [member], { replaced: resolve });
    void put().then(() => {
      assert.deepEqual(members.history, { id: '5', formerClusterIds: ['6'], epochs: [] });
      member.beat({ historyId: '9' });
    });
  });
  await replaced;
});

test('a restored cluster replaces the history of the one before', async (t) => {
  const member = await ScriptedMember.start(t, 'a', { clusterId: '8', formerClusterIds: ['7'] });
  await new Promise<void>((resolve) => void open(t, [member], { replaced: resolve }));
});

test('the token of the user is sent, except for methods without permissions', async (t) => {
  const member = await ScriptedMember.start(t, 'a');
  const { members } = open(t, [member], { tls: { cert: 'the name of the gateway' } });
  const user = { name: 'ada', token: 'x' };
  await members.call('lease.list', {}, user, {});
  await members.call('auth.status', {}, user, {});
  member.answer = (_, response) => {
    response.statusCode = 401;
    response.end(JSON.stringify({ error: new RequestError('invalid_auth_token').toWire() }));
  };
  await assert.rejects(members.call('lease.list', {}, undefined, {}), { code: 'user_name_empty' });
  assert.deepEqual(member.calls, [
    '/v1/lease.list Bearer x',
    '/v1/auth.status -',
    '/v1/lease.list Bearer anonymous',
  ]);
});

test('the leadership is moved by the leader, at any endpoint', async (t) => {
  const [first, second] = [await ScriptedMember.start(t, 'a'), await ScriptedMember.start(t, 'b')];
  first.answer = (_, response) => {
    response.statusCode = 409;
    response.end(JSON.stringify({ error: new RequestError('not_leader').toWire() }));
  };
  const { members } = open(t, [first, second]);
  const params = { targetId: '1' };
  const result = await members.call('maintenance.moveLeader', params, undefined, {});
  assert.equal(result.header.memberId, 'b');
});

test('a response waits until the client can accept it', async (t) => {
  const member = await ScriptedMember.start(t, 'a');
  const { members } = open(t, [member]);
  const events: string[] = [];
  const budget = {
    reserveAnswer: async (bytes: number, isWrite: boolean): Promise<void> => {
      events.push(`${bytes > 0} ${isWrite}`);
    },
  };
  member.answer = (_, response) => {
    const text = JSON.stringify({ header });
    response.setHeader('content-length', text.length);
    response.end(text);
  };
  await members.call('lease.list', {}, undefined, budget);
  await members.call('kv.put', { key: 'a', value: '1' }, undefined, budget);
  assert.deepEqual(events, ['true false', 'true true']);
});

test('the gateway detects members that were rolled back, and reports how far it knows their terms', async (t) => {
  const first = { term: 10, revision: 2 };
  const member = await ScriptedMember.start(t, 'a', {
    historyId: '5',
    revision: 9,
    epochs: [first],
  });
  let replaced = () => {};
  const noticed = new Promise<void>((resolve) => {
    replaced = resolve;
  });
  const { members, put } = open(t, [member], { replaced });
  await put();
  assert.deepEqual([members.epochs, members.epochsUntil], [[first], 9]);
  member.beat({ revision: 20, epochs: [first, { term: 20, revision: 9 }] });
  await noticed;
});
