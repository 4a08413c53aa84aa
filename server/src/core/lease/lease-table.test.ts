import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString, LeaseId } from '@lockstep/client/protocol';
import * as fc from 'fast-check';
import { finish } from '../base/pausable-work.ts';
import { LeaseTable } from './lease-table.ts';
import type { LeaseObserver, LeaseRecord } from './types.ts';

const bytes = (text: string) => text as ByteString;

class Observations implements LeaseObserver {
  readonly seen: string[] = [];

  started({ id, renewals }: LeaseRecord, seconds: number): void {
    this.seen.push(`${id} renewed ${renewals} started ${seconds}`);
  }

  checkpointed(id: LeaseId, seconds: number): void {
    this.seen.push(`${id} checkpointed ${seconds}`);
  }

  removed(id: LeaseId): void {
    this.seen.push(`${id} removed`);
  }
}

test('a lease id that is in use cannot be granted again', () => {
  const table = new LeaseTable();
  const granted = { id: '7', ttl: 10, remaining: 0, renewals: 0, user: '' };
  assert.deepEqual(table.grant({ id: '7', ttl: 10 }), granted);
  assert.equal(table.grant({ id: '7', ttl: 99 }), undefined);
  assert.deepEqual(table.get('7'), granted);
  assert.deepEqual([table.has('7'), table.has('8'), table.size], [true, false, 1]);
});

test('a lease that does not exist cannot be revoked, renewed, expired or checkpointed', () => {
  const table = new LeaseTable();
  const mark = { id: '7', renewals: 0 };
  assert.equal(table.revoke('7'), undefined);
  assert.equal(table.renew('7'), undefined);
  assert.equal(table.expire(mark), undefined);
  assert.equal(table.checkpoint(mark, 5), false);
  assert.equal(table.size, 0);
});

test('leases are listed by id, sorted as strings', () => {
  const table = new LeaseTable();
  for (const id of ['9', '10', '-3', '100']) table.grant({ id, ttl: 10 });
  assert.deepEqual(
    table.list().map(({ id }) => id),
    ['-3', '10', '100', '9'],
  );
});

test('a lease does not expire if it was renewed after the expiry was proposed', () => {
  const table = new LeaseTable();
  table.grant({ id: '7', ttl: 10 });
  const mark = { id: '7', renewals: 0 };
  assert.equal(table.renew('7')?.renewals, 1);
  assert.equal(table.expire(mark), undefined);
  assert(table.has('7'));
  assert.deepEqual(table.expire({ id: '7', renewals: 1 }), []);
  assert(!table.has('7'));
});

test('a lease does not expire if the expiry was proposed for an earlier lease with the same id', () => {
  const table = new LeaseTable();
  table.grant({ id: '7', ttl: 10, renewals: 40 });
  table.revoke('7');
  table.grant({ id: '7', ttl: 10, renewals: 43 });
  assert.equal(table.expire({ id: '7', renewals: 40 }), undefined);
  assert.deepEqual(table.expire({ id: '7', renewals: 43 }), []);
});

test('a lease keeps the remaining time of a checkpoint until it is renewed', () => {
  const table = new LeaseTable();
  table.grant({ id: '7', ttl: 1_000 });
  const before = table.get('7');
  assert(table.checkpoint({ id: '7', renewals: 0 }, 600));
  assert.equal(table.get('7')?.remaining, 600);
  assert.equal(before?.remaining, 0, 'records are immutable');
  table.renew('7');
  assert.equal(table.get('7')?.remaining, 0);
  assert(!table.checkpoint({ id: '7', renewals: 0 }, 300));
  assert.equal(table.get('7')?.remaining, 0);
});

test('the keys of a lease are sorted by their bytes, without duplicates', () => {
  const table = new LeaseTable();
  table.grant({ id: '7', ttl: 10 });
  for (const key of ['b', 'b', 'a', '\xff', 'a', 'B']) table.attach('7', bytes(key));
  assert.deepEqual(table.keys('7'), ['B', 'a', 'b', '\xff']);
  assert.deepEqual(table.keys('8'), []);
});

test('detaching a key does not affect the other keys of a lease', () => {
  const table = new LeaseTable();
  table.grant({ id: '7', ttl: 10 });
  table.attach('7', bytes('a'));
  table.detach('7', bytes('b'));
  assert.deepEqual(table.keys('7'), ['a']);
  table.attach('7', bytes('b'));
  table.detach('7', bytes('c'));
  table.detach('7', bytes('a'));
  assert.deepEqual(table.keys('7'), ['b']);
  table.detach('7', bytes('b'));
  assert.deepEqual(table.keys('7'), []);
});

test('revoke returns the keys of a lease, which can be detached afterwards', () => {
  const table = new LeaseTable();
  table.grant({ id: '7', ttl: 10 });
  table.attach('7', bytes('b'));
  table.attach('7', bytes('a'));
  assert.deepEqual(table.revoke('7'), ['a', 'b']);
  table.detach('7', bytes('a'));
  table.detach('7', bytes('b'));
  table.grant({ id: '7', ttl: 10 });
  assert.deepEqual(table.keys('7'), []);
});

test('the keys of a lease can be attached before the lease is restored', () => {
  const table = new LeaseTable();
  table.attach('7', bytes('a'));
  assert.equal(table.size, 0);
  table.restore({ id: '7', ttl: 10, remaining: 4, renewals: 2, user: 'ada' });
  assert.deepEqual(table.keys('7'), ['a']);
  assert.deepEqual(table.list(), [{ id: '7', ttl: 10, remaining: 4, renewals: 2, user: 'ada' }]);
});

test('the ids of many leases are read in steps, as of the first step', () => {
  const table = new LeaseTable();
  for (let id = 10_000; id < 20_000; id++) table.grant({ id: String(id), ttl: 5 });
  const before = table.list().map(({ id }) => id);
  const steps = table.ids();
  assert.equal(steps.next().done, false);
  table.revoke('19999');
  assert.deepEqual(finish(steps), before);
});

test('an observer receives all existing leases, and then every change', () => {
  const table = new LeaseTable();
  table.grant({ id: '2', ttl: 20 });
  table.grant({ id: '1', ttl: 10 });
  table.renew('1');
  table.checkpoint({ id: '1', renewals: 1 }, 4);
  const observer = new Observations();
  table.observe(observer);
  assert.deepEqual(observer.seen.splice(0), ['1 renewed 1 started 4', '2 renewed 0 started 20']);
  table.renew('1');
  table.grant({ id: '3', ttl: 30 });
  table.revoke('2');
  table.expire({ id: '3', renewals: 0 });
  assert.deepEqual(observer.seen, [
    '1 renewed 2 started 10',
    '3 renewed 0 started 30',
    '2 removed',
    '3 removed',
  ]);
});

test('an observer receives a checkpoint, but no refused changes', () => {
  const table = new LeaseTable();
  table.grant({ id: '1', ttl: 10 });
  const observer = new Observations();
  table.observe(observer);
  observer.seen.length = 0;
  table.checkpoint({ id: '1', renewals: 0 }, 4);
  assert.deepEqual(observer.seen.splice(0), ['1 checkpointed 4']);
  table.checkpoint({ id: '1', renewals: 1 }, 4);
  table.grant({ id: '1', ttl: 99 });
  table.revoke('2');
  table.renew('2');
  table.expire({ id: '1', renewals: 1 });
  assert.deepEqual(observer.seen, []);
});

class ModelTable {
  readonly records = new Map<LeaseId, LeaseRecord>();
  readonly keys = new Map<LeaseId, Set<ByteString>>();

  list(): LeaseRecord[] {
    return [...this.records.values()].sort((left, right) => (left.id < right.id ? -1 : 1));
  }

  remove(id: LeaseId): ByteString[] | undefined {
    if (!this.records.delete(id)) return undefined;
    const keys = this.keysOf(id);
    this.keys.delete(id);
    return keys;
  }

  keysOf(id: LeaseId): ByteString[] {
    return [...(this.keys.get(id) ?? [])].sort();
  }
}

const someId = fc.integer({ min: -60, max: 60 }).map(String);
const someKey = fc.constantFrom('a', 'b', 'c', 'd').map(bytes);
const someChange = fc.oneof(
  { weight: 4, arbitrary: fc.record({ type: fc.constant('grant' as const), id: someId }) },
  fc.record({ type: fc.constant('revoke' as const), id: someId }),
  fc.record({ type: fc.constant('renew' as const), id: someId }),
  fc.record({ type: fc.constant('expire' as const), id: someId, renewals: fc.nat(2) }),
  fc.record({ type: fc.constant('checkpoint' as const), id: someId, renewals: fc.nat(2) }),
  fc.record({ type: fc.constant('attach' as const), id: someId, key: someKey }),
  fc.record({ type: fc.constant('detach' as const), id: someId, key: someKey }),
  fc.record({ type: fc.constant('view' as const) }),
);

test('the lease table matches a model after random changes, and earlier views do not change', async () => {
  await fc.assert(
    fc.property(fc.array(someChange, { minLength: 50, maxLength: 400 }), (changes) => {
      const table = new LeaseTable();
      const model = new ModelTable();
      const views: { records: readonly LeaseRecord[]; view: ReturnType<LeaseTable['view']> }[] = [];
      for (const change of changes) {
        if (change.type === 'view') {
          views.push({ records: model.list(), view: table.view() });
          continue;
        }
        const { id } = change;
        const record = model.records.get(id);
        const marked = 'renewals' in change && change.renewals === record?.renewals;
        switch (change.type) {
          case 'grant': {
            const granted = { id, ttl: 5, remaining: 0, renewals: 0, user: '' };
            assert.deepEqual(table.grant({ id, ttl: 5 }), record ? undefined : granted);
            if (record === undefined) model.records.set(id, granted);
            break;
          }
          case 'revoke':
            assert.deepEqual(table.revoke(id), model.remove(id));
            break;
          case 'renew': {
            const renewed = record && { ...record, remaining: 0, renewals: record.renewals + 1 };
            assert.deepEqual(table.renew(id), renewed);
            if (renewed !== undefined) model.records.set(id, renewed);
            break;
          }
          case 'expire':
            assert.deepEqual(table.expire(change), marked ? model.remove(id) : undefined);
            break;
          case 'checkpoint':
            assert.equal(table.checkpoint(change, 3), marked);
            if (record && marked) model.records.set(id, { ...record, remaining: 3 });
            break;
          case 'attach':
            if (record === undefined) break;
            table.attach(id, change.key);
            model.keys.set(id, new Set(model.keys.get(id)).add(change.key));
            break;
          case 'detach':
            table.detach(id, change.key);
            model.keys.get(id)?.delete(change.key);
            break;
        }
        assert.deepEqual(table.keys(id), model.keysOf(id));
        assert.equal(table.has(id), model.records.has(id));
      }
      assert.deepEqual(table.list(), model.list());
      assert.equal(table.size, model.records.size);
      for (const { view, records } of views) {
        assert.deepEqual([...view.records()], records);
        assert.deepEqual([...view.records()], records, 'a second iteration');
        assert.equal(view.size, records.length);
      }
    }),
  );
});

test('a lease table restored from a view is equal to the original', () => {
  const table = new LeaseTable();
  for (let at = 0; at < 100; at++) {
    table.grant({ id: `${at * 37}`, ttl: 1_000 + at });
    if (at % 3 === 0) table.renew(`${at * 37}`);
    if (at % 2 === 0)
      table.checkpoint({ id: `${at * 37}`, renewals: at % 3 === 0 ? 1 : 0 }, at + 1);
  }
  const restored = new LeaseTable();
  for (const record of table.view().records()) restored.restore(record);
  assert.deepEqual(restored.list(), table.list());
  const [before, after] = [new Observations(), new Observations()];
  table.observe(before);
  restored.observe(after);
  assert.deepEqual(after.seen, before.seen);
});

test('the memory of leases is counted per user, also after a restore', () => {
  const table = new LeaseTable();
  for (const id of ['1', '2', '3']) table.grant({ id, ttl: 10, user: id === '3' ? 'bob' : 'ada' });
  table.renew('1');
  table.checkpoint({ id: '2', renewals: 0 }, 5);
  const each = table.bytes / 3;
  assert.deepEqual([table.bytesOf('ada'), table.bytesOf('bob')], [2 * each, each]);
  const restored = new LeaseTable();
  for (const record of table.view().records()) restored.restore(record);
  restored.revoke('1');
  assert.deepEqual([restored.bytesOf('ada'), restored.bytesOf('bob')], [each, each]);
  restored.revoke('3');
  assert.equal(restored.bytesOf('bob'), 0);
});
