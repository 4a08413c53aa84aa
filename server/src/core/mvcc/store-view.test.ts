import assert from 'node:assert/strict';
import { test } from 'node:test';
import { write } from '../../../test/support/store-requests.ts';
import { Random } from '../base/random.ts';
import { MvccStore } from './store.ts';

const megabyte = 'x'.repeat(1_000_000);

function put(store, key, value) {
  write(store, (txn) => txn.put({ key, value, lease: '0' }));
}

function compactAll(store) {
  store.compact(store.revision);
  while (store.hasGarbage) store.sweep(100);
}

function* versionsOf(view) {
  yield* view.base();
  yield* view.events();
}

const retainedMegabytes = (store) => Math.round(store.retainedBytes / megabyte.length);

test('a view yields what it would have yielded at once, whatever is swept between two reads', () => {
  for (let seed = 1; seed <= 12; seed++) {
    const random = new Random(seed);
    const store = new MvccStore();
    const change = () => {
      const key = `k${random.below(1_500)}`;
      if (random.oneIn(5)) {
        const rangeEnd = random.oneIn(100) ? `${key}9` : '';
        write(store, (txn) => txn.deleteRange({ key, rangeEnd }));
      } else put(store, key, random.oneIn(200) ? megabyte : String(store.revision));
      if (random.oneIn(700)) store.compact(store.revision - random.below(1_500));
      if (random.oneIn(10)) store.sweep(random.below(100));
    };
    const readers = Array.from({ length: 3 }, () => {
      for (let left = 2_000; left > 0; left--) change();
      const atOnce = store.view();
      const expected = [...versionsOf(atOnce)];
      atOnce.release();
      return { expected, view: store.view(random.pick(['once', 'repeatedly'])) };
    });
    for (const { expected, view } of readers) {
      let at = 0;
      for (const kv of versionsOf(view)) {
        assert.deepEqual(kv, expected[at++], `seed ${seed}, version ${at}`);
        assert.ok(view.retainedBytes >= 0);
        for (let left = random.below(4); left > 0; left--) change();
      }
      assert.equal(at, expected.length);
      view.release();
    }
    assert.equal(store.retainedBytes, 0);
  }
});

for (const part of ['base', 'events']) {
  const storeOfTen = () => {
    const store = new MvccStore();
    for (let n = 0; n < 10; n++) put(store, `k${n}`, megabyte);
    put(store, 'last', '');
    if (part === 'base') compactAll(store);
    return store;
  };
  const overwrite = (store) => {
    for (let n = 0; n < 50; n++) put(store, `k${n % 10}`, megabyte);
    compactAll(store);
  };

  test(`a view retains only its own ${part}, and only what is unread`, () => {
    const store = storeOfTen();
    const versions = versionsOf(store.view('once'));
    versions.next();
    versions.next();
    overwrite(store);
    assert.equal(store.stateBytes, store.liveBytes);
    // The latest event counts as unread, because its revision may have more.
    const slack = part === 'events' ? 1 : 0;
    assert.equal(retainedMegabytes(store), 8 + slack);
    for (let n = 0; n < 4; n++) versions.next();
    assert.equal(retainedMegabytes(store), 4 + slack);
  });

  test(`a view that is read repeatedly retains its ${part} until it is released`, () => {
    const store = storeOfTen();
    const view = store.view('repeatedly');
    const first = [...versionsOf(view)];
    overwrite(store);
    assert.deepEqual([...versionsOf(view)], first);
    assert.equal(retainedMegabytes(store), 10);
    view.release();
    assert.equal(store.retainedBytes, 0);
  });
}
