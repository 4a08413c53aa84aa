import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inRange } from '../../../../test/support/in-range.ts';
import { write } from '../../../test/support/store-requests.ts';
import { Random } from '../base/random.ts';
import { noLease } from '../model.ts';
import { MvccStore } from '../mvcc/store.ts';
import { WatchDispatcher } from './watch-dispatcher.ts';

const options = { prevKv: false, noPut: false, noDelete: false, keysOnly: false };
const prefix = (name) => ({ key: `${name}/`, rangeEnd: `${name}0` });

function put(store, ...keys) {
  return write(store, (txn) => {
    for (const key of new Set(keys)) txn.put({ key, value: '', lease: noLease });
  });
}

/** Opens the watches on one connection, and returns the events that each of them receives. */
function catchUp(store, watches, eventsPerPart?) {
  const received = watches.map(() => []);
  const hub = new WatchDispatcher(store, eventsPerPart);
  const connection = hub.open({
    ready: () => true,
    events: (ids, { events }) => {
      for (const id of ids) received[id].push(...events.map(({ kv }) => kv));
    },
    progress: () => {},
    ended: (id, { reason }) => assert.fail(`watch ${id} ended: ${reason}`),
  });
  for (const [id, watch] of watches.entries())
    connection.create(id, { ...options, progressNotify: false, credits: undefined, ...watch });
  while (hub.hasWork) hub.work();
  return received;
}

test('watches of rarely changed keys get exactly their events from a busy history', () => {
  for (let seed = 1; seed <= 200; seed++) {
    const random = new Random(seed);
    const folder = () => `quiet${random.below(4)}`;
    const key = () => `${folder()}/${random.below(1 + (seed % 50))}`;
    const store = new MvccStore();
    const events = Array.from({ length: 300 }).flatMap(() => {
      if (random.oneIn(40)) return write(store, (txn) => txn.deleteRange(prefix(folder())));
      const anyKey = () => (random.oneIn(12) ? key() : `busy/${random.below(20)}`);
      return put(store, ...Array.from({ length: 1 + random.below(6) }, anyKey));
    });
    // The index no longer has a key that was deleted at the compaction point, but the log does.
    const compacted = events.find(({ version }) => version === 0)?.modRevision ?? 1;
    store.compact(compacted);
    while (store.hasGarbage) store.sweep(100);
    const range = () => (random.oneIn(2) ? prefix(folder()) : { key: key(), rangeEnd: '' });
    const watches = Array.from({ length: 1 + random.below(3) }, () => ({
      ranges: Array.from({ length: 1 + random.below(2) }, range),
      startRevision:
        compacted + (random.oneIn(2) ? 0 : random.below(store.revision - compacted + 1)),
    }));

    const expected = watches.map(({ ranges, startRevision }) =>
      events.filter(
        (kv) => kv.modRevision >= startRevision && ranges.some((one) => inRange(one, kv.key)),
      ),
    );
    assert.deepEqual(catchUp(store, watches, [2, 16, 1_000][seed % 3]), expected, `seed ${seed}`);
  }
});

test('catching up takes steps for the watched keys or for the history, whichever are fewer', () => {
  const store = new MvccStore();
  const keysIn = (name, length) => Array.from({ length }, (_, at) => `${name}/${at}`);
  put(store, ...keysIn('small', 10), ...keysIn('large', 2_000), ...keysIn('huge', 40_000));
  const startRevision = store.revision + 1;
  const behind = 50_000;
  for (let at = 1; at <= behind; at++)
    if (at % 25_000 === 0) put(store, 'small/1', 'large/1', 'huge/1');
    else put(store, `busy/${at % 100}`);

  let steps = 0;
  const { at } = store.events;
  const { visitNextChanges } = store;
  store.events.at = (position) => ++steps && at.call(store.events, position);
  store.visitNextChanges = (range, revision, visit) =>
    visitNextChanges.call(store, range, revision, (changed) => ++steps && visit(changed));
  const stepsMax = { small: 500, large: 10_000, huge: 1.5 * behind };
  for (const [name, most] of Object.entries(stepsMax)) {
    steps = 0;
    const [received] = catchUp(store, [{ ranges: [prefix(name)], startRevision }]);
    assert.equal(received.length, 2);
    assert.ok(steps < most, `${name}: ${steps} steps`);
  }
});
