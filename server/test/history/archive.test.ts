import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { finish } from '../../src/core/base/pausable-work.ts';
import { Random } from '../../src/core/base/random.ts';
import type { Command } from '../../src/core/commands/command.ts';
import { encodeCommand } from '../../src/core/commands/command-codec.ts';
import { deleteRangeMessage, putMessage } from '../../src/core/messages/requests.ts';
import type { KeyValue, WatchEvent } from '../../src/core/model.ts';
import { readAsOf, readChanges } from '../../src/core/mvcc/history-reads.ts';
import { YieldBudget } from '../../src/core/mvcc/yield-budget.ts';
import { Machine } from '../../src/core/state-machine.ts';
import { MachineRestorer } from '../../src/core/state-restorer.ts';

const none = '' as ByteString;
const everyKey = { key: '\0' as ByteString, rangeEnd: '\0' as ByteString };
const mebibyte = 1024 * 1024;

/**
 * Two members with the same log. The second frees its memory immediately and is restored from
 * snapshots.
 */
class Members {
  readonly first = new Machine();
  second = new Machine();
  /** All writes. */
  readonly events: KeyValue[] = [];
  version = 1;
  time = 1_000;
  #index = 0;

  constructor(version = 5) {
    this.raise(version);
    this.apply({ type: 'leaseGrant', id: '7', ttl: 60 });
  }

  raise(version: number): void {
    this.apply({ type: 'raiseClusterVersion', version });
    this.version = version;
  }

  apply(command: Command): void {
    const origin = { incarnation: 1, sequence: ++this.#index };
    const payload = encodeCommand(origin, command, undefined, this.version, undefined, ++this.time);
    this.events.push(...this.first.apply(payload, this.#index).events.slice());
    this.second.apply(payload, this.#index);
    this.second.store.sweep(Infinity);
  }

  put(key: string, value: string, lease = '0'): void {
    this.apply({ type: 'put', ...putMessage.of({ key, value, lease }) });
  }

  delete(key: string, rangeEnd = ''): void {
    this.apply({ type: 'deleteRange', ...deleteRangeMessage.of({ key, rangeEnd }) });
  }

  /** Does what the leader does for an automatic compaction. */
  archive(bytesMax = 64 * mebibyte): void {
    const { store, archive } = this.first;
    const { revision } = store;
    while (store.compactRevision < revision || archive.exceeds(bytesMax)) {
      this.apply({ type: 'archive', revision, stepsMax: 100, bytesMax });
    }
  }

  restoreSecond(): void {
    const restorer = new MachineRestorer();
    for (const chunk of this.second.image().chunks()) restorer.push(chunk.slice());
    this.second = restorer.finish();
  }

  /** Returns the pairs that existed at a moment, from all writes. */
  trulyAt({ revision = Infinity, time = Infinity }: Moment): Map<string, KeyValue> {
    const pairs = new Map<string, KeyValue>();
    for (const kv of this.events) {
      if (kv.modRevision > revision || kv.writtenAt > time) break;
      if (kv.version === 0) pairs.delete(kv.key);
      else pairs.set(kv.key, kv);
    }
    return pairs;
  }
}

interface Moment {
  readonly revision?: number;
  readonly time?: number;
}

function recalled(machine: Machine, moment: Moment, range = everyKey) {
  const all = { kvs: [] as KeyValue[], unknown: [] as KeyValue[], complete: true };
  for (let after: ByteString | undefined = none; after !== undefined;) {
    const request = { revision: 0, time: 0, ...moment, ...range, after, bytesMax: 2_000 };
    const chunk = finish(readAsOf(machine, request, new YieldBudget(7)));
    all.kvs.push(...chunk.kvs);
    all.unknown.push(...chunk.unknown);
    all.complete &&= chunk.complete;
    after = chunk.after as ByteString | undefined;
  }
  return all;
}

function changes(machine: Machine, limit: number, range = everyKey): WatchEvent[] {
  const all: WatchEvent[] = [];
  for (let more = true; more;) {
    const { modRevision: revision = 0, key: after = none } = all.at(-1)?.kv ?? {};
    const request = { ...range, revision, after, limit, bytesMax: 20_000, keysOnly: false };
    const chunk = finish(readChanges(machine, request, new YieldBudget(7)));
    assert.ok(chunk.events.length <= limit);
    all.push(...chunk.events);
    more = chunk.more;
  }
  return all;
}

const oneKey = (key: string) => ({ key: key as ByteString, rangeEnd: none });
const valuesOf = (machine: Machine, key: string) =>
  changes(machine, 1_000, oneKey(key)).map(({ kv }) => kv.value);

function randomStep(members: Members, random: Random, keys: number, isLossless: boolean): void {
  const key = `k${random.below(random.oneIn(2) ? 5 : keys)}`;
  const { store } = members.first;
  const roll = random.below(100);
  const revision = Math.max(1, store.revision - random.below(20));
  if (roll < 70) {
    const lease = !isLossless && random.oneIn(8) ? '7' : '0';
    members.put(key, `${store.revision}`.repeat(random.pick([0, 1, 1, 20, 300])), lease);
  } else if (roll < 85) members.delete(key, random.oneIn(8) ? `${key}5` : '');
  else if (roll < 97) {
    const bytesMax = isLossless ? 64 * mebibyte : random.pick([20_000, 60_000, 200_000]);
    members.apply({ type: 'archive', revision, stepsMax: random.below(30), bytesMax });
  } else if (roll === 97) members.restoreSecond();
  else if (!isLossless && random.oneIn(10)) members.apply({ type: 'compact', revision });
}

for (const seed of seedsToRun([1, 2, 3])) {
  test(`[W-67] [W-68] an archive with enough space keeps every change and every past state (seed ${seed})`, () => {
    const [members, random] = [new Members(), new Random(seed)];
    for (let step = 0; step < 2_000; step++) randomStep(members, random, 700, true);
    const expected = members.events.toSorted(
      (one, other) => other.modRevision - one.modRevision || (one.key < other.key ? -1 : 1),
    );
    for (const machine of [members.first, members.second]) {
      assert.ok(machine.store.compactRevision > 1_000);
      const events = changes(machine, 30 + random.below(100));
      assert.deepEqual(
        events.map(({ kv }) => kv),
        expected,
      );
      for (const { kv, prevKv } of events.filter(() => random.oneIn(20))) {
        assert.deepEqual(prevKv, members.trulyAt({ revision: kv.modRevision - 1 }).get(kv.key));
      }
      for (let tries = 0; tries < 20; tries++) {
        const { modRevision: revision, writtenAt: time } = random.pick(members.events);
        const moment = random.oneIn(2) ? { revision } : { time };
        const kvs = [...members.trulyAt(moment).values()].sort((a, b) => (a.key < b.key ? -1 : 1));
        assert.deepEqual(recalled(machine, moment), { kvs, unknown: [], complete: true });
      }
    }
  });

  test(`[W-68] a full archive is the same on all members, and names what it has forgotten (seed ${seed})`, () => {
    const [members, random] = [new Members(), new Random(seed)];
    const seen = { complete: 0, incomplete: 0, unknown: 0 };
    for (let step = 1; step <= 3_000; step++) {
      randomStep(members, random, 40, false);
      if (step % 20 > 0) continue;
      assert.equal(members.first.hash(), members.second.hash());
      assert.equal(members.first.archive.bytes, members.second.archive.bytes);
      const { modRevision: revision, writtenAt: time } = random.pick(members.events.slice(-400));
      const moment = random.oneIn(2) ? { revision } : { time };
      const { kvs, unknown, complete } = recalled(members.first, moment);
      assert.deepEqual(recalled(members.second, moment), { kvs, unknown, complete });
      const truth = members.trulyAt(moment);
      for (const kv of kvs) assert.deepEqual(kv, truth.get(kv.key));
      const named = new Set<string>([...kvs, ...unknown].map(({ key }) => key));
      const missing = [...truth.values()].filter(
        ({ key, lease }) => !named.has(key) && lease === '0',
      );
      if (complete) assert.deepEqual(missing, []);
      seen[complete ? 'complete' : 'incomplete']++;
      seen.unknown += unknown.length;
    }
    assert.ok(
      Object.values(seen).every((count) => count > 10),
      JSON.stringify(seen),
    );
  });
}

test('keys with a lease, and keys that never change, take no space in the archive', () => {
  const members = new Members();
  members.put('config/color', 'blue');
  for (let count = 0; count < 200; count++) {
    members.put(`locks/a/${count}`, 'waits', '7');
    members.put(`locks/a/${count}`, 'holds', '7');
    members.delete(`locks/a/${count}`);
  }
  members.archive();
  assert.equal(members.first.archive.bytes, 0);
});

test('a counter, a large value and a queue do not displace the history of a setting', () => {
  const members = new Members();
  members.put('config/color', 'blue');
  members.put('config/color', 'red');
  for (let count = 1; count <= 4_000; count++) {
    members.put('counter', `${count}`);
    members.put(`queue/${count}`, 'x'.repeat(200));
    members.delete(`queue/${count}`);
    if (count % 40 === 0) members.put('large', 'x'.repeat(20_000));
    if (count % 200 === 0) members.archive(mebibyte);
  }
  const { first } = members;
  assert.ok(first.archive.bytes < mebibyte / 2, `${first.archive.bytes}`);
  assert.deepEqual(valuesOf(first, 'config/color'), ['red', 'blue']);
  const counts = valuesOf(first, 'counter').length;
  assert.ok(counts > 1_000 && counts < 1_100, `${counts}`);
  assert.equal(valuesOf(first, 'large').length, 4);
  assert.deepEqual(valuesOf(first, 'queue/1'), []);
  assert.equal(valuesOf(first, 'queue/4000').length, 2);
  assert.equal(recalled(first, { revision: 2 }).complete, false);
  const { kvs, complete } = recalled(first, { revision: 2 }, oneKey('config/color'));
  assert.deepEqual([kvs[0]?.value, complete], ['blue', true]);
});

test('one deletion of more than the archive holds stays near its limit', () => {
  const members = new Members();
  for (let count = 0; count < 2_000; count++) members.put(`big/${count}`, 'x'.repeat(1_000));
  members.archive();
  members.delete('big/', 'big0');
  const { revision } = members.first.store;
  members.apply({ type: 'archive', revision, stepsMax: 100, bytesMax: 200_000 });
  assert.ok(members.first.archive.bytes < 230_000, `${members.first.archive.bytes}`);
  assert.equal(recalled(members.first, { revision: revision - 1 }).complete, false);
});

test('a compaction by a client leaves no earlier value in the state', () => {
  const members = new Members();
  members.put('password', 'leaked');
  members.put('password', 'second');
  members.archive();
  members.put('password', 'third');
  const hasLeaked = () =>
    Array.from(members.first.image().chunks(), (chunk) => Buffer.from(chunk).includes('leaked'));
  assert.ok(hasLeaked().includes(true));
  members.apply({ type: 'compact', revision: members.first.store.revision });
  assert.ok(!hasLeaked().includes(true));
  assert.deepEqual(valuesOf(members.first, 'password'), ['third']);
});

test('a new cluster from a backup has the whole history of the old one', () => {
  const members = new Members();
  for (const value of ['blue', 'red']) members.put('color', value);
  members.archive();
  for (const value of ['green', 'black']) members.put('color', value);
  members.first.continueAt(1_000_000);
  members.first.store.sweep(Infinity);
  assert.deepEqual(valuesOf(members.first, 'color'), ['black', 'green', 'red', 'blue']);
});

test('a value from before the upgrade is known for times after the upgrade only', () => {
  const members = new Members(4);
  members.put('color', 'blue');
  members.put('color', 'red');
  members.apply({ type: 'compact', revision: 3 });
  members.restoreSecond();
  const before = members.time;
  members.raise(5);
  members.apply({ type: 'hashCheck' });
  const after = members.time;
  members.put('color', 'green');
  members.archive();
  assert.equal(members.first.hash(), members.second.hash());
  assert.equal(recalled(members.first, { time: after }).kvs[0]?.value, 'red');
  const { kvs, unknown } = recalled(members.first, { time: before });
  assert.deepEqual([kvs.length, unknown[0]?.key], [0, 'color']);
});
