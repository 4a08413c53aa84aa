import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Client } from '@lockstep/client';
import type { HostRecord } from '@lockstep/reboot-coordinator';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import { cuttableClient } from '../../../test/support/contests/contenders.ts';
import {
  FleetLock,
  type FleetLockAnswer,
  type FleetLockOptions,
} from '../src/fleetlock/fleet-lock.ts';
import { startFleet, type TestFleet } from './support/fleet.ts';

const keys = new FleetKeys();
const holdMs = 10_000;

/** Sends FleetLock requests to a test fleet. */
class TestLock {
  readonly fleet: TestFleet;
  readonly fleetLock: FleetLock;

  constructor(fleet: TestFleet, client: Client, options: FleetLockOptions = {}) {
    this.fleet = fleet;
    this.fleetLock = new FleetLock(client, { holdMs, ...options });
  }

  ask(id: string, group = 'web', signal = new AbortController().signal): Promise<FleetLockAnswer> {
    return this.fleetLock.preReboot({ id, group, signal });
  }

  /** Sends pre-reboot and advances the clock until the response. */
  pre(id: string, group?: string): Promise<FleetLockAnswer> {
    return this.fleet.run(this.ask(id, group));
  }

  steady(id: string, group = 'web', signal = new AbortController().signal) {
    return this.fleet.run(this.fleetLock.steadyState({ id, group, signal }));
  }

  async record(id: string): Promise<HostRecord | undefined> {
    const kv = await this.fleet.run(this.fleet.client.get(keys.host(id)));
    return kv === undefined ? undefined : JSON.parse(kv.value);
  }

  /** Returns the number of history rows of a kind. */
  async rows(kind: string): Promise<number> {
    return (await this.fleet.history()).filter((row) => row.kind === kind).length;
  }
}

async function startLock(t: TestContext, options?: FleetLockOptions): Promise<TestLock> {
  const fleet = await startFleet(t);
  await fleet.group('web', { limit: { count: 1 } });
  return new TestLock(fleet, fleet.client, options);
}

function brief({ status, kind }: FleetLockAnswer): string {
  return `${status} ${kind}`.trimEnd();
}

test('pre-reboot returns 200 again and keeps the slot when the host already holds one', async (t) => {
  const lock = await startLock(t);
  assert.deepEqual(await lock.pre('a'), { status: 200, kind: '', value: '' });
  const first = await lock.record('a');
  assert.equal(first?.state, 'rebooting');
  assert.equal(brief(await lock.pre('a')), '200');
  assert.deepEqual(await lock.record('a'), first);
  assert.equal(await lock.rows('granted'), 1);
});

test('pre-reboot waits for holdMs and then returns 423 when no slot is free', async (t) => {
  const lock = await startLock(t);
  await lock.pre('a');
  const began = lock.fleet.cluster.now;
  assert.equal(brief(await lock.pre('b')), '423 failed_lock_semaphore_full');
  const tookMs = lock.fleet.cluster.now - began;
  assert.ok(tookMs >= holdMs && tookMs < holdMs + 1_000, `${tookMs}`);
  assert.equal((await lock.record('b'))?.request?.isAsking, false);
});

test('a waiting request gets a slot as soon as one is released', async (t) => {
  const lock = await startLock(t);
  await lock.pre('a');
  const held = lock.ask('b');
  await lock.fleet.pass(2_000);
  const began = lock.fleet.cluster.now;
  assert.equal(brief(await lock.steady('a')), '200');
  assert.equal(brief(await lock.fleet.run(held)), '200');
  assert.ok(lock.fleet.cluster.now - began < 1_000, `${lock.fleet.cluster.now - began} ms`);
});

test('a host keeps its place in the queue after a response with 423', async (t) => {
  const lock = await startLock(t);
  await lock.pre('a');
  assert.equal((await lock.pre('b')).status, 423);
  const later = lock.ask('c');
  await lock.fleet.pass(1_000);
  const again = lock.ask('b');
  await lock.fleet.pass(1_000);
  await lock.steady('a');
  assert.equal(brief(await lock.fleet.run(again)), '200');
  assert.equal((await lock.fleet.run(later)).status, 423);
});

test('a host gets no slot and does not block others when its client has disconnected', async (t) => {
  const lock = await startLock(t);
  await lock.pre('a');
  const gone = new AbortController();
  const held = lock.ask('b', 'web', gone.signal);
  await lock.fleet.pass(1_000);
  gone.abort();
  assert.equal((await lock.fleet.run(held)).kind, 'client_gone');
  await lock.steady('a');
  await lock.fleet.pass(2_000);
  const { state, grant, request } = (await lock.record('b')) ?? {};
  assert.deepEqual([state, grant, request?.isAsking], ['waiting', undefined, false]);
  assert.equal(brief(await lock.pre('c')), '200');
});

test('a slot is returned immediately when it is granted while the client disconnects', async (t) => {
  const lock = await startLock(t);
  await lock.pre('a');
  const own = cuttableClient(lock.fleet.cluster);
  const other = new TestLock(lock.fleet, own.client);
  const gone = new AbortController();
  const held = other.ask('b', 'web', gone.signal);
  await lock.fleet.pass(1_000);
  own.cutOff(true);
  await lock.steady('a');
  await lock.fleet.inState('b', 'granted');
  gone.abort();
  own.cutOff(false);
  assert.equal((await lock.fleet.run(held)).kind, 'client_gone');
  assert.equal((await lock.record('b'))?.grant, undefined);
  assert.equal(await lock.rows('given back'), 1);
  assert.equal(brief(await lock.pre('c')), '200');
});

test('a request keeps waiting when another request of the same host disconnects', async (t) => {
  const lock = await startLock(t);
  await lock.pre('a');
  const gone = new AbortController();
  const first = lock.ask('b', 'web', gone.signal);
  const second = lock.ask('b');
  await lock.fleet.pass(1_000);
  const before = await lock.record('b');
  gone.abort();
  assert.equal((await lock.fleet.run(first)).kind, 'client_gone');
  assert.deepEqual(await lock.record('b'), before);
  await lock.steady('a');
  assert.equal(brief(await lock.fleet.run(second)), '200');
});

test('pre-reboot does not use an expired grant, and still returns after holdMs', async (t) => {
  const lock = await startLock(t);
  lock.fleet.killCoordinator(0);
  const late: HostRecord = {
    id: 'a',
    group: 'web',
    via: 'fleetlock',
    state: 'granted',
    since: 1,
    request: { at: 1, reason: 'asked by FleetLock', isAsking: true },
    grant: { id: '1', at: 1, startBy: 2 },
  };
  await lock.fleet.run(lock.fleet.client.put(keys.host('a'), JSON.stringify(late)));
  const began = lock.fleet.cluster.now;
  assert.equal((await lock.pre('a')).status, 423);
  const tookMs = lock.fleet.cluster.now - began;
  assert.ok(tookMs >= holdMs && tookMs < holdMs + 1_000, `${tookMs}`);
  assert.equal((await lock.record('a'))?.grant, undefined);
});

test('steady-state returns 200 to a host without a slot and releases no other slot', async (t) => {
  const lock = await startLock(t);
  await lock.pre('a');
  const before = await lock.record('a');
  assert.equal(brief(await lock.steady('b')), '200');
  assert.equal(brief(await lock.steady('b')), '200');
  assert.deepEqual(await lock.record('a'), before);
  assert.equal((await lock.record('b'))?.state, 'idle');
});

test('steady-state releases the slot only once when the request is repeated', async (t) => {
  const lock = await startLock(t);
  await lock.pre('a');
  for (let round = 0; round < 3; round++) assert.equal(brief(await lock.steady('a')), '200');
  assert.equal(await lock.rows('done'), 1);
  assert.equal((await lock.record('a'))?.state, 'done');
  assert.equal(lock.fleet.monitor.released.length, 1);
});

test('steady-state withdraws the request of a waiting host', async (t) => {
  const lock = await startLock(t);
  await lock.pre('a');
  assert.equal((await lock.pre('b')).status, 423);
  assert.equal(brief(await lock.steady('b')), '200');
  const { state, request } = (await lock.record('b')) ?? {};
  assert.deepEqual([state, request], ['idle', undefined]);
});

test('a delayed steady-state request does not release a slot that was granted later', async (t) => {
  const lock = await startLock(t);
  await lock.pre('a');
  const first = (await lock.record('a'))?.grant?.id;
  const slow = heldBack(lock.fleet.client);
  const release = new TestLock(lock.fleet, slow.client).fleetLock.steadyState({
    id: 'a',
    group: 'web',
    signal: new AbortController().signal,
  });
  await lock.fleet.run(slow.reached);
  await lock.fleet.run(lock.fleet.operator.release('a', 'it was lost'));
  assert.equal(brief(await lock.pre('a')), '200');
  const second = (await lock.record('a'))?.grant?.id;
  assert.notEqual(second, first);
  slow.resume();
  assert.equal(brief(await lock.fleet.run(release)), '200');
  assert.equal((await lock.record('a'))?.grant?.id, second);
});

test('steady-state does not release the slot when the client has disconnected', async (t) => {
  const lock = await startLock(t);
  await lock.pre('a');
  const gone = AbortSignal.abort();
  assert.equal((await lock.steady('a', 'web', gone)).kind, 'client_gone');
  assert.equal((await lock.record('a'))?.state, 'rebooting');
});

test('pre-reboot returns 409 when the host runs an agent or holds a slot of another group', async (t) => {
  const lock = await startLock(t);
  await lock.fleet.group('db', { limit: { count: 1 } });
  lock.fleet.add('agent-1', { group: 'web' });
  await lock.fleet.until(({ hosts }) => hosts.some(({ id }) => id === 'agent-1'));
  assert.equal(brief(await lock.pre('agent-1')), '409 host_has_agent');
  assert.equal(brief(await lock.steady('agent-1')), '409 host_has_agent');
  await lock.pre('a');
  assert.equal(brief(await lock.pre('a', 'db')), '409 held_in_other_group');
});

test('steady-state for another group does not release a slot, and moves a host without a slot', async (t) => {
  const lock = await startLock(t);
  await lock.fleet.group('db', { limit: { count: 1 } });
  await lock.pre('a');
  assert.equal(brief(await lock.steady('a', 'db')), '409 held_in_other_group');
  assert.equal((await lock.record('a'))?.state, 'rebooting');
  assert.equal(brief(await lock.steady('a', 'web')), '200');
  assert.equal(brief(await lock.steady('a', 'db')), '200');
  const { group, grant } = (await lock.record('a')) ?? {};
  assert.deepEqual([group, grant], ['db', undefined]);
  const done = (await lock.fleet.history()).find(({ kind }) => kind === 'done');
  assert.equal(done?.group, 'web');
});

test('requests for undeclared groups are refused, and recorded once a minute for a limited number of groups', async (t) => {
  const lock = await startLock(t);
  for (let round = 0; round < 5; round++) {
    assert.equal(brief(await lock.pre('a', 'wbe')), '400 unknown_group');
  }
  assert.equal(await lock.rows('unknown group'), 1);
  for (let at = 0; at < 40; at++) await lock.pre('a', `made-up-${at}`);
  assert.equal(await lock.rows('unknown group'), 20);
  assert.equal(await lock.record('a'), undefined);
});

test('pre-reboot and steady-state return 503 while the store is unreachable', async (t) => {
  const lock = await startLock(t);
  const own = cuttableClient(lock.fleet.cluster);
  const other = new TestLock(lock.fleet, own.client);
  own.cutOff(true);
  assert.equal(brief(await other.pre('a')), '503 store_unavailable');
  assert.equal(brief(await other.steady('a')), '503 store_unavailable');
});

test('pre-reboot returns 503 when a record is invalid', async (t) => {
  const lock = await startLock(t);
  await lock.fleet.run(lock.fleet.client.put(keys.group('bad'), '{"limit":1'));
  await lock.fleet.run(lock.fleet.client.put(keys.host('b'), 'not a record'));
  assert.equal(brief(await lock.pre('a', 'bad')), '503 record_unreadable');
  assert.equal(brief(await lock.pre('b')), '503 record_unreadable');
});

test('invalid ids and groups get 400, and the constructor throws when holdMs is too short', async (t) => {
  const lock = await startLock(t);
  assert.equal(brief(await lock.pre('\ud800')), '400 bad_id');
  assert.equal(brief(await lock.pre(' ')), '400 bad_id');
  assert.equal(brief(await lock.pre('x'.repeat(257))), '400 bad_id');
  assert.equal(brief(await lock.pre('a', 'g'.repeat(65))), '400 bad_group');
  for (const wrong of [0, 999, Number.NaN]) {
    assert.throws(
      () => new FleetLock(lock.fleet.client, { holdMs: wrong }),
      /must be 1000 or more/,
    );
  }
});

/** Returns a client that delays its first transaction until `resume` is called. */
function heldBack(client: Client): {
  readonly client: Client;
  readonly reached: Promise<void>;
  readonly resume: () => void;
} {
  let reach = (): void => {};
  let resume = (): void => {};
  const reached = new Promise<void>((resolve) => {
    reach = resolve;
  });
  const released = new Promise<void>((resolve) => {
    resume = resolve;
  });
  const txn = async (...args: Parameters<Client['txn']>): Promise<unknown> => {
    reach();
    await released;
    return client.txn(...args);
  };
  const slow = new Proxy(client, {
    get(target, name) {
      if (name === 'txn') return txn;
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
  return { client: slow, reached, resume: () => resume() };
}

test('a client that is authorized for one group can neither release nor move hosts of another', async (t) => {
  const lock = await startLock(t);
  await lock.fleet.group('lab', { limit: { count: 1 } });
  await lock.pre('a');
  const denied: FleetLockAnswer = { status: 403, kind: 'wrong_token', value: '' };
  const admits = (_: unknown, group: string) => (group === 'lab' ? undefined : denied);
  const call = { id: 'a', group: 'lab', signal: new AbortController().signal, admits };
  for (const ask of ['steadyState', 'preReboot'] as const) {
    assert.equal(brief(await lock.fleet.run(lock.fleetLock[ask](call))), '403 wrong_token');
  }
  assert.equal((await lock.record('a'))?.state, 'rebooting');
});

test('a waiting pre-reboot request returns 409 when its host sends steady-state', async (t) => {
  const lock = await startLock(t, { holdMs: 600_000 });
  await lock.pre('a');
  const held = lock.ask('b');
  await lock.fleet.until(({ hosts }) =>
    hosts.some(({ id, state }) => id === 'b' && state === 'waiting'),
  );
  await lock.steady('b');
  assert.equal(brief(await lock.fleet.run(held)), '409 superseded');
  await lock.steady('a');
  await lock.fleet.pass(5_000);
  assert.equal((await lock.record('b'))?.grant, undefined);
});

test('the fourth reboot of a host within a day is a loop', async (t) => {
  const lock = await startLock(t);
  const statuses = [];
  for (const _ of [1, 2, 3, 4]) {
    await lock.steady('one');
    statuses.push((await lock.pre('one')).status);
  }
  assert.deepEqual([statuses, await lock.rows('quarantined')], [[200, 200, 200, 423], 1]);
});
