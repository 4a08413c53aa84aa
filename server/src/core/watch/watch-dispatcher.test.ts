import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import {
  emptyBytes,
  type KeyValue,
  noLease,
  type WatchBatch,
  type WatchEnd,
  type WatchSpec,
} from '../model.ts';
import { nextVersion, tombstone } from '../mvcc/key-value.ts';
import { WatchDispatcher } from './watch-dispatcher.ts';
import type { WatchSource } from './watch-spec.ts';

const bytes = (text: string): ByteString => text as ByteString;

/** An event log that contains one put per key. */
class FirstWrites implements WatchSource {
  readonly all: KeyValue[] = [];
  revision = 1;
  compactRevision = 0;
  readonly events = ((all: readonly KeyValue[]): WatchSource['events'] => ({
    get length() {
      return all.length;
    },
    at: (position) => all[position] as KeyValue,
    positionOf(revision) {
      const found = all.findIndex(({ modRevision }) => modRevision >= revision);
      return found === -1 ? all.length : found;
    },
  }))(this.all);

  before(): undefined {}

  /** Reports every revision as a change, so that nothing is skipped. */
  visitNextChanges(_range: unknown, revision: number, visit: (changed: number) => boolean): void {
    visit(revision);
  }
}

const plain = { prevKv: false, noPut: false, noDelete: false, keysOnly: false };
const unlimited = { progressNotify: false, credits: undefined };
const everything: WatchSpec = {
  ...plain,
  ranges: [{ key: bytes('\0'), rangeEnd: bytes('\0') }],
};

function recordingSink(received: string[], name: string, ready = (): boolean => true) {
  return {
    ready,
    events: (ids: readonly number[], { revision }: WatchBatch) =>
      void received.push(`${name} ${ids} at ${revision}`),
    progress: (ids: readonly number[], revision: number) =>
      void received.push(`${name} ${ids} reached ${revision}`),
    ended: (id: number, { reason }: WatchEnd) =>
      void received.push(`${name} ${id} ended ${reason}`),
  };
}

function put(source: FirstWrites, ...keys: string[]): KeyValue[] {
  const revision = ++source.revision;
  const events = keys.map((key) =>
    nextVersion(undefined, { key: bytes(key), value: emptyBytes, lease: noLease }, revision),
  );
  source.all.push(...events);
  return events;
}

test('a watch causes no work while its connection is full or its start revision is in the future', () => {
  const received: string[] = [];
  let ready = false;
  const source = new FirstWrites();
  const hub = new WatchDispatcher(source);
  const stream = hub.open(recordingSink(received, 'one', () => ready));
  stream.create(1, { ...everything, ...unlimited, startRevision: 0 });
  stream.create(2, { ...everything, ...unlimited, startRevision: 4 });
  assert.equal(hub.hasWork, false);
  for (let write = 0; write < 2; write++) hub.publish(put(source, 'a'));
  while (hub.hasWork) hub.work();
  hub.publish(put(source, 'a'));
  assert.deepEqual(received, []);
  ready = true;
  stream.resume();
  assert.equal(hub.hasWork, true);
  while (hub.hasWork) hub.work();
  assert.deepEqual(received, ['one 1 at 2', 'one 1 at 3', 'one 1,2 at 4']);
});

test('connections that read the same part of the event log share the batches', () => {
  const source = new FirstWrites();
  const hub = new WatchDispatcher(source);
  for (let write = 0; write < 40; write++) hub.publish(put(source, 'a', 'b'));
  const batches: WatchBatch[][] = [[], []];
  for (const own of batches) {
    const events = (_ids: readonly number[], batch: WatchBatch): void => void own.push(batch);
    hub
      .open({ ...recordingSink([], ''), events })
      .create(1, { ...everything, ...unlimited, startRevision: 1 });
  }
  while (hub.hasWork) hub.work();
  const [one, other] = batches;
  assert.equal(one?.length, 40);
  for (const [at, batch] of (one ?? []).entries()) assert.equal(batch, other?.[at]);
});

test('a write to thousands of keys does not check every watch for every key', () => {
  let looks = 0;
  const source = new FirstWrites();
  const hub = new WatchDispatcher(source);
  let batches = 0;
  const stream = hub.open({ ...recordingSink([], ''), events: () => batches++ });
  const names = Array.from({ length: 5_000 }, (_, at) => bytes(`key${at}`));
  for (const [at, key] of names.entries()) {
    stream.create(at, {
      ...plain,
      ...unlimited,
      ranges: [{ key, rangeEnd: emptyBytes }],
      startRevision: 0,
    });
  }
  const revision = ++source.revision;
  const events = names.map((key) => ({
    ...tombstone(key, revision),
    get version() {
      looks++;
      return 0;
    },
  }));
  source.all.push(...events);
  hub.publish(events);
  while (hub.hasWork) hub.work();
  assert.equal(batches, names.length + 1, 'one more batch ends the revision for the earlier parts');
  assert.ok(looks <= 4 * names.length, `${looks} event checks`);
});

test('watches with equivalent ranges share a group', () => {
  const received: string[] = [];
  const source = new FirstWrites();
  const hub = new WatchDispatcher(source);
  const stream = hub.open(recordingSink(received, 'one'));
  const [a, b] = ['a', 'b'].map((key) => ({ key: bytes(key), rangeEnd: emptyBytes })) as [
    WatchSpec['ranges'][number],
    WatchSpec['ranges'][number],
  ];
  const limited = { progressNotify: true, credits: 1 };
  stream.create(1, { ...plain, ...unlimited, ranges: [a, b], startRevision: 0 });
  stream.create(2, { ...plain, ...limited, ranges: [b, a, b], startRevision: 0 });
  hub.publish(put(source, 'a', 'b'));
  hub.publish(put(source, 'b'));
  assert.deepEqual(received, ['one 1,2 at 2', 'one 1 at 3']);
});

test('progress is sent to synced watches without an event since the last notification', () => {
  const received: string[] = [];
  const source = new FirstWrites();
  const hub = new WatchDispatcher(source);
  const stream = hub.open(recordingSink(received, 'one'));
  const notified = { progressNotify: true, credits: undefined };
  const ranges = [{ key: bytes('b'), rangeEnd: emptyBytes }];
  stream.create(1, { ...everything, ...notified, startRevision: 0 });
  stream.create(2, { ...plain, ...notified, ranges, startRevision: 0 });
  stream.create(3, { ...everything, ...unlimited, startRevision: 0 });
  hub.publish(put(source, 'a'));
  stream.create(4, { ...everything, ...notified, startRevision: 2 });
  hub.progressDue();
  hub.progressDue();
  assert.deepEqual(received, ['one 1,3 at 2', 'one 2 reached 2', 'one 1,2 reached 2']);
  hub.publish(put(source, 'a'));
  received.length = 0;
  hub.compacted();
  assert.deepEqual(received, ['one 1,2 reached 3'], 'also to watches that had an event');
});

/** Connections that watch one key, with a send budget of 1,000 batches per iteration. */
function crowd(size) {
  const source = new FirstWrites();
  const hub = new WatchDispatcher(source);
  const received = [];
  let sentBefore = 0;
  const open = (name, spec) => {
    const sink = recordingSink(received, name, () => received.length - sentBefore < 1_000);
    hub.open(sink).create(1, { ...spec, ...unlimited, startRevision: 0 });
  };
  const watching = (key) => ({ ...plain, ranges: [{ key: bytes(key), rangeEnd: emptyBytes }] });
  for (let index = 0; index < size; index++) open(`c${index}`, watching('a'));
  open('alone', watching('b'));
  const iterate = () => {
    sentBefore = received.length;
    hub.work();
  };
  return { source, hub, received, iterate };
}

test('a revision for many connections is sent in slices, and none of them falls behind', () => {
  const { source, hub, received, iterate } = crowd(5_000);
  hub.publish(put(source, 'a'));
  while (hub.hasWork) {
    iterate();
    assert.equal(hub.watchesBehind, 0);
  }
  assert.equal(new Set(received).size, 5_000);
});

test('a revision for few connections does not wait for one that has many', () => {
  const { source, hub, received } = crowd(5_000);
  hub.publish(put(source, 'a'));
  hub.publish(put(source, 'b'));
  assert.deepEqual(received, ['alone 1 at 3']);
});

test('connections that cannot keep up with the revisions read the event log instead of queueing', () => {
  const { source, hub } = crowd(5_000);
  for (let count = 0; count < 50; count++) hub.publish(put(source, 'a'));
  assert.equal(hub.watchesBehind, 5_000);
});

test('a revision that fits into one iteration is sent immediately, in every iteration', () => {
  const { source, hub, received, iterate } = crowd(900);
  for (let revisions = 1; revisions <= 10; revisions++) {
    hub.publish(put(source, 'a'));
    assert.equal(received.length, revisions * 900);
    iterate();
    assert.equal(hub.hasWork, false);
  }
});
