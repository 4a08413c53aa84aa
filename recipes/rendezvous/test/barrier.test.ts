import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  ClosedError,
  ConflictError,
  DeadlineError,
  DecodeError,
  InvalidError,
} from '@lockstep/client';
import { Barrier, Countdown, ResetError } from '@lockstep/rendezvous';
import { contender, startCluster } from '../../../test/support/contests/contenders.ts';

function settledState<Result>(promise: Promise<Result>): { readonly settled: boolean } {
  const state = { settled: false };
  const settle = (): void => {
    state.settled = true;
  };
  promise.then(settle, settle);
  return state;
}

test('wait() waits until a closed barrier is opened', async (t) => {
  const cluster = await startCluster(t, 1, 5);
  const [one, two] = [cluster.client(), cluster.client()];
  const barrier = new Barrier(one, 'deploy');
  assert.equal(await barrier.close({ identity: 'ci', metadata: { build: '7' } }), true);
  const waiting = Promise.all([1, 2, 3].map(() => new Barrier(two, 'deploy').wait()));
  const state = settledState(waiting);
  await cluster.advance(60_000);
  assert.equal(state.settled, false);
  const found = await new Barrier(two, 'deploy').inspect();
  assert.deepEqual([found?.identity, found?.metadata, found?.lease], ['ci', { build: '7' }, '0']);
  assert.equal(await barrier.open(), true);
  await waiting;
  assert.equal(await barrier.open(), false);
  assert.equal(await barrier.inspect(), undefined);
});

test('a new barrier is open', async (t) => {
  const cluster = await startCluster(t, 1, 5);
  await new Barrier(cluster.client(), 'deploy').wait();
});

test('closing a closed barrier does not change it', async (t) => {
  const cluster = await startCluster(t, 1, 5);
  const barrier = new Barrier(cluster.client(), 'deploy');
  await barrier.close({ identity: 'first' });
  assert.equal(await barrier.close({ identity: 'second' }), false);
  assert.equal((await barrier.inspect())?.identity, 'first');
});

test('a barrier opens when its session ends, and stays closed without a session', async (t) => {
  const cluster = await startCluster(t, 1, 5);
  const { client, session, cutOff } = await contender(cluster, 5);
  const other = cluster.client();
  await new Barrier(client, 'mine').close({ session });
  await new Barrier(client, 'kept').close();
  const mine = new Barrier(other, 'mine').wait();
  const kept = settledState(new Barrier(other, 'kept').wait());
  cutOff(true);
  await cluster.advance(20_000);
  await mine;
  assert.equal(kept.settled, false);
  await new Barrier(other, 'kept').open();
  assert.equal(session.lost.aborted, true);
  cutOff(false);
  const again = new Barrier(client, 'mine').close({ session });
  assert.equal(
    await cluster.advanceUntil(again),
    true,
    'uses the session that replaces the lost one',
  );
  await session.close();
  assert.equal(await new Barrier(other, 'mine').inspect(), undefined);
  await assert.rejects(new Barrier(client, 'mine').close({ session }), ClosedError);
});

test('wait() resolves when the barrier is opened and closed between its read and its watch', async (t) => {
  const cluster = await startCluster(t, 1, 5);
  const opener = new Barrier(cluster.client(), 'deploy');
  await opener.close();
  const client = cluster.client();
  const txn = client.txn.bind(client);
  let isOpened = false;
  // Opens and closes the barrier between the client's read and its watch.
  const meanwhile = async (request: never, options: never) => {
    const reply = await txn(request, options);
    if (!isOpened) {
      isOpened = true;
      await opener.open();
      await opener.close();
    }
    return reply;
  };
  Object.assign(client, { txn: meanwhile });
  await new Barrier(client, 'deploy').wait();
  assert.equal(isOpened, true);
});

test('wait() does not resolve when another program writes the key of a closed barrier', async (t) => {
  const cluster = await startCluster(t, 1, 5);
  const client = cluster.client();
  await new Barrier(client, 'deploy').close();
  const waiting = new Barrier(client, 'deploy').wait();
  const state = settledState(waiting);
  await cluster.advance(10);
  await client.put('deploy', 'by hand');
  await client.put('deploy2', 'another one');
  await cluster.advance(100);
  assert.equal(state.settled, false);
  assert.equal((await new Barrier(client, 'deploy').inspect())?.identity, '');
  await client.delete('deploy');
  await waiting;
});

test('wait() resolves when the opening of the barrier was compacted', async (t) => {
  const cluster = await startCluster(t, 1, 5);
  const [waiter, opener] = [await contender(cluster), cluster.client()];
  for (const again of [false, true]) {
    await new Barrier(opener, 'deploy').close();
    const waiting = new Barrier(waiter.client, 'deploy').wait();
    const state = settledState(waiting);
    await cluster.advance(100);
    // Disconnect the client during two compactions: one of unrelated writes, then one that includes
    // the opening.
    for (const opens of [false, true]) {
      waiter.cutOff(true);
      if (opens) await new Barrier(opener, 'deploy').open();
      if (opens && again) await new Barrier(opener, 'deploy').close();
      for (const value of ['1', '2']) await opener.put('noise', value);
      await opener.compact((await opener.put('noise', '3')).header.revision);
      await cluster.advance(10_000);
      waiter.cutOff(false);
      await cluster.advance(10_000);
      assert.equal(state.settled, opens);
    }
    await waiting;
    await new Barrier(opener, 'deploy').open();
  }
});

test('open() and close() succeed when a response is lost', async (t) => {
  const cluster = await startCluster(t, 3, 5);
  const barrier = new Barrier(cluster.client(), 'deploy');
  cluster.dropReplies(1);
  assert.equal(await cluster.advanceUntil(barrier.close()), true);
  cluster.dropReplies(1);
  assert.equal(await cluster.advanceUntil(barrier.open()), true);
});

test('wait() rejects at its timeout, when its signal aborts, and when the client is closed', async (t) => {
  const cluster = await startCluster(t, 1, 5);
  const client = cluster.client();
  const barrier = new Barrier(client, 'deploy');
  await barrier.close();
  const late = assert.rejects(barrier.wait({ timeoutMs: 500 }), (error) => {
    assert.ok(error instanceof DeadlineError);
    assert.match(error.message, /"deploy" was not opened within 500 ms/);
    return true;
  });
  await cluster.advance(500);
  await late;
  const reason = new Error('changed my mind');
  const giveUp = new AbortController();
  const aborted = assert.rejects(barrier.wait({ signal: giveUp.signal }), reason);
  await cluster.advance(10);
  giveUp.abort(reason);
  await aborted;
  await assert.rejects(barrier.wait({ timeoutMs: 0 }), /timeoutMs is 0; .* positive number/);
  const closed = assert.rejects(barrier.wait(), ClosedError);
  await cluster.advance(10);
  await client.close();
  await closed;
  await assert.rejects(barrier.wait(), ClosedError);
});

test('a countdown counts each participant once, and wait() resolves at 0', async (t) => {
  const cluster = await startCluster(t, 1, 5);
  const [one, two] = [cluster.client(), cluster.client()];
  const countdown = new Countdown(one, 'ready');
  assert.equal(await countdown.count(), undefined);
  assert.equal(await countdown.start(3), true);
  assert.equal(await new Countdown(two, 'ready').start(3), false);
  const waiting = new Countdown(two, 'ready').wait();
  const state = settledState(waiting);
  assert.equal(await countdown.countDown('a'), 2);
  assert.equal(await countdown.countDown('a'), 2, 'does not count a repeated call');
  assert.equal((await one.get('ready/done/a'))?.version, 1, 'writes nothing');
  assert.equal(await new Countdown(two, 'ready').countDown('b'), 1);
  await cluster.advance(100);
  assert.equal(state.settled, false);
  assert.equal(await countdown.count(), 1);
  assert.equal(await countdown.countDown('c'), 0);
  await waiting;
  await countdown.wait();
  assert.equal(await countdown.countDown('d'), 0, 'ignores additional participants');
  assert.equal(await countdown.count(), 0);
});

test('a participant whose response was lost is counted once', async (t) => {
  const cluster = await startCluster(t, 3, 5);
  const countdown = new Countdown(cluster.client(), 'ready');
  await countdown.start(3);
  const dropped = cluster.dropReplies(1);
  assert.equal(await cluster.advanceUntil(countdown.countDown('a')), 2);
  assert.equal(dropped.count, 1);
  // A process that crashed before the response calls again with another client.
  assert.equal(await new Countdown(cluster.client(), 'ready').countDown('a'), 2);
});

test('wait() accepts a countdown that has not started', async (t) => {
  const cluster = await startCluster(t, 1, 5);
  const client = cluster.client();
  const waiting = new Countdown(client, 'ready').wait();
  const state = settledState(waiting);
  await cluster.advance(100);
  assert.equal(state.settled, false);
  await new Countdown(client, 'ready').start(1);
  await cluster.advance(100);
  assert.equal(state.settled, false);
  await new Countdown(client, 'ready').countDown('a');
  await waiting;
});

test('countdowns and barriers whose names have a common prefix are independent', async (t) => {
  const cluster = await startCluster(t, 1, 5);
  const client = cluster.client();
  await new Countdown(client, 'a').start(1);
  await new Countdown(client, 'ab').start(2);
  await new Countdown(client, 'a/b').start(3);
  await new Barrier(client, 'a').close();
  await new Countdown(client, 'ab').countDown('x');
  await new Countdown(client, 'a/b').countDown('x');
  assert.deepEqual(
    [
      await new Countdown(client, 'a').count(),
      await new Countdown(client, 'ab').count(),
      await new Countdown(client, 'a/b').count(),
    ],
    [1, 1, 2],
  );
});

test('wait() resolves when the last counts were compacted', async (t) => {
  const cluster = await startCluster(t, 1, 5);
  const [waiter, other] = [await contender(cluster), cluster.client()];
  const countdown = new Countdown(other, 'ready');
  await countdown.start(2);
  const waiting = new Countdown(waiter.client, 'ready').wait();
  await cluster.advance(100);
  waiter.cutOff(true);
  for (const id of ['a', 'b']) await countdown.countDown(id);
  const { header } = await other.put('noise', '1');
  await other.compact(header.revision);
  await cluster.advance(10_000);
  waiter.cutOff(false);
  await cluster.advanceUntil(waiting);
});

test('reset() rejects pending waits with a ResetError, and the countdown can start again', async (t) => {
  const cluster = await startCluster(t, 1, 5);
  const client = cluster.client();
  const countdown = new Countdown(client, 'ready');
  assert.equal(await countdown.reset(), false);
  await countdown.start(2);
  await countdown.countDown('a');
  const reset = assert.rejects(countdown.wait(), ResetError);
  await cluster.advance(10);
  assert.equal(await countdown.reset(), true);
  await reset;
  await countdown.start(1);
  assert.equal(await countdown.count(), 1, 'no participant has counted yet');
  await countdown.countDown('a');
  await client.delete('ready/count');
  await countdown.start(1);
  assert.equal(await countdown.count(), 1, 'the count key was deleted');
});

test('barriers and countdowns reject invalid names, ids and counts', async (t) => {
  const cluster = await startCluster(t, 1, 5);
  const client = cluster.client();
  for (const [name, fault] of [
    ['', /is empty/],
    ['\ud800', /is not valid Unicode/],
    [7 as unknown as string, /is not a string/],
  ] as const) {
    assert.throws(() => new Barrier(client, name), fault);
    assert.throws(() => new Countdown(client, name), fault);
  }
  const countdown = new Countdown(client, 'ready');
  for (const count of [0, -1, 1.5, Number.NaN, Number.POSITIVE_INFINITY]) {
    await assert.rejects(countdown.start(count), /count must be a positive integer/);
  }
  await assert.rejects(countdown.countDown('a'), (error) => {
    assert.ok(error instanceof InvalidError);
    assert.match(error.message, /has not started; call start\(count\) first/);
    return true;
  });
  await countdown.start(2);
  await assert.rejects(countdown.start(3), (error) => {
    assert.ok(error instanceof ConflictError);
    assert.match(error.message, /already started with a count of 2, not 3; reset it first/);
    return true;
  });
  await assert.rejects(countdown.countDown(''), /is empty/);
  await assert.rejects(countdown.countDown('a/b'), /must not contain a slash/);
  await client.put('ready/count', 'three');
  await assert.rejects(countdown.count(), DecodeError);
  await assert.rejects(countdown.wait(), /"three" is not a valid count/);
  await client.close();
  await assert.rejects(countdown.countDown('a'), ClosedError);
  await assert.rejects(new Barrier(client, 'a').close(), ClosedError);
});
