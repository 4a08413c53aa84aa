import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Run, RunQueue } from './run-queue.ts';

const noDelay = { settleMs: 0, retries: true };

test('RunQueue returns the latest item of each key, in the order of their first changes', async () => {
  const queue = new RunQueue<string>(noDelay);
  for (const [key, item] of ['a1', 'b1', 'a2', 'c1'].entries()) {
    await queue.add(item.slice(0, 1), `${item} ${key}`);
  }
  const taken = [await queue.take(), await queue.take(), await queue.take()];
  assert.deepEqual(
    taken.map((run) => run?.item),
    ['a2 2', 'b1 1', 'c1 3'],
  );
  queue.end();
  assert.equal(await queue.take(), undefined);
});

test('RunQueue waits until there was no change for the time to settle', async () => {
  const queue = new RunQueue<number>({ settleMs: 60, retries: false });
  const next = queue.take();
  const start = performance.now();
  for (let at = 1; at <= 12; at++) await queue.add('', at);
  assert.equal((await next)?.item, 12);
  assert.ok(performance.now() - start >= 59);
});

test('RunQueue returns an item even while changes keep arriving', async () => {
  const queue = new RunQueue<number>({ settleMs: 20, retries: false });
  let run: Run<number> | undefined;
  const taking = queue.take().then((next) => {
    run = next;
  });
  for (let at = 1; run === undefined; at++) {
    await queue.add('', at);
    await new Promise((resolve) => setImmediate(resolve));
  }
  await taking;
  assert.ok(run !== undefined);
});

test('RunQueue repeats a failed run with growing waits, or the newer item of the key', async () => {
  const queue = new RunQueue<string>(noDelay);
  await queue.add('a', 'old');
  const first = await queue.take();
  assert.ok(first !== undefined);
  assert.equal(queue.retry(first), 250);
  await queue.add('b', 'other');
  assert.equal((await queue.take())?.item, 'other', 'a failed run does not delay other keys');
  const second = await queue.take();
  assert.deepEqual([second?.item, second?.failures], ['old', 1]);
  assert.equal(queue.retry({ ...first, failures: 1 }), 500);
  await queue.add('a', 'new');
  const third = await queue.take();
  assert.deepEqual([third?.item, third?.failures], ['new', 0]);
  await queue.add('a', 'newer');
  assert.equal(queue.retry({ ...first, item: 'new' }), undefined);
  assert.equal((await queue.take())?.item, 'newer');
  assert.equal(queue.retry({ ...first, failures: 50 }), 60_000);
  queue.end();
  assert.equal(await queue.take(), undefined);
});

test('a full RunQueue drops failed runs, and otherwise waits for space', async () => {
  const dropped: string[] = [];
  const queue = new RunQueue<string>(noDelay, (item) => dropped.push(item));
  const large = 5 * 1024 * 1024;
  await queue.add('a', 'failing', large);
  const first = await queue.take();
  assert.ok(first !== undefined);
  queue.retry(first);
  await queue.add('b', 'next', large);
  assert.deepEqual(dropped, ['failing']);
  let hasRoom = false;
  const added = queue.add('c', 'last', large).then(() => {
    hasRoom = true;
  });
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(hasRoom, false);
  assert.equal((await queue.take())?.item, 'next');
  await added;
});
