import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeyValue, WatchEvent } from '@lockstep/client';
import { LockQueues } from '../src/queue/lock-queues.ts';

const wire = (key: string, lease = '255') => ({
  key,
  value: '',
  lease,
  createRevision: 1,
  modRevision: 1,
  version: 1,
});
const queuesWith = (...keys: readonly string[]): LockQueues => {
  const queues = new LockQueues();
  for (const key of keys) queues.add(new KeyValue(wire(key)));
  return queues;
};

test('finds locks and elections of all kinds, and of early 0.1', () => {
  const queues = queuesWith(
    'a/ff.mutex-1',
    'b/permits/ff.semaphore-1',
    'c/read/ff.rwlock-1',
    'c/write/ff.rwlock-2',
    'd/ff.election-1',
    'd.candidates/ff.election-1',
    'e/read/ff.mutex-1',
    'f//ff.mutex-1',
    'g/ff',
    'h/permits/ff.0a1',
    'i/ff.0a1',
    'i.candidates/ff.0a1',
  );
  assert.deepEqual(
    queues.list().map(({ name, kind }) => `${name} ${kind}`),
    [
      'a mutex',
      'b semaphore',
      'c rwlock',
      'd election',
      'e/read mutex',
      'f/ mutex',
      'g undefined',
      'h semaphore',
      'i election',
    ],
  );
});

test('ignores keys that are no queue entries', () => {
  const queues = queuesWith('a/fe', 'ff', '/ff', 'a/host-1');
  queues.add(new KeyValue(wire('a/ff', '0')));
  assert.deepEqual(queues.list(), []);
});

test('counts the clients of each kind of queue, but not their records', () => {
  const queues = queuesWith(
    'a/ff.mutex-1',
    'a/ff',
    'b/ff.job-1',
    'b.candidates/ff.job-1',
    'b.last-run',
  );
  assert.deepEqual(
    queues.list().map(({ name, kind, clients }) => `${name} ${kind} ${clients}`),
    ['a mutex 2', 'a undefined 1', 'b job 1'],
  );
});

test('finds an election that shares its name with a job, but lists a job of early 0.1 once', () => {
  const queues = queuesWith(
    'a/ff.election-1',
    'a.candidates/ff.election-1',
    'a.last-run',
    'b/ff.0a1',
    'b.candidates/ff.0a1',
    'b.last-run',
  );
  assert.deepEqual(
    queues.list().map(({ name, kind }) => `${name} ${kind}`),
    ['a election', 'a job', 'b job'],
  );
});

test('forgets a lock when its last client leaves', () => {
  const queues = queuesWith('a/ff', 'a/ff.1');
  const left = (key: string) => {
    const kv = { ...wire(key), lease: '0', version: 0 };
    return queues.apply(new WatchEvent({ type: 'delete', kv }));
  };
  assert.deepEqual([left('a/ff'), queues.list().length], ['a', 1]);
  assert.deepEqual([left('a/ff.1'), queues.list().length], ['a', 0]);
  assert.equal(left('a/ff.1'), undefined);
});

test('a claim that comes or goes changes its job', () => {
  const queues = new LockQueues();
  const kv = wire('mail/daily.candidates/claims/255');
  const changed = (['put', 'delete'] as const).map((type) =>
    queues.apply(new WatchEvent({ type, kv })),
  );
  assert.deepEqual(changed, ['mail/daily', 'mail/daily']);
});
