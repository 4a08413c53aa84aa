import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LargeResponses } from './large-responses.ts';
import { pieceBytes } from './write-pieces.ts';

const turn = () => new Promise((resolve) => setImmediate(resolve));

/** All sizes are in parts. The limit is 40. */
function rig(t, { ownsReplies = false } = {}) {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  let replacedBytes = 0;
  const source = { ownsReplies, replacedBytes: () => replacedBytes };
  const large = new LargeResponses(40 * pieceBytes, source);
  const settle = async () => {
    for (let turns = 0; turns < 100; turns++) await turn();
  };
  const respond = (size, { isRead = true, own = 0, failsAt = -1 } = {}) => {
    const call = { encoded: 0, written: 0, isComplete: false, take: () => {} };
    const bytes = size * pieceBytes;
    const weight = { ownBytes: own * pieceBytes, dataBytes: bytes, encodedBytes: bytes, isRead };
    const fail = ({ code, message }) => {
      call.failure = code ?? message;
      kept.close();
    };
    const kept = large.keep(weight, { fail });
    function* parts() {
      while (call.encoded < size) {
        if (call.encoded++ === failsAt) throw new Error('broken');
        yield Buffer.allocUnsafe(pieceBytes);
      }
    }
    kept.send(parts(), {
      write: (buffers, taken, isLast) => {
        call.written += buffers.length;
        call.isComplete = isLast;
        call.take = taken;
      },
      abort: fail,
    });
    const readAll = async () => {
      while (!call.isComplete) {
        const { take } = call;
        call.take = () => {};
        take();
        await turn();
      }
      kept.close();
    };
    return Object.assign(call, { close: kept.close, blocksReads: kept.blocksReads, readAll });
  };
  const overwrite = async (size) => {
    replacedBytes += size * pieceBytes;
    t.mock.timers.tick(100);
    await settle();
  };
  return { large, respond, settle, overwrite };
}

test('[W-8] a stalled response of any size takes one part, and holds up no other', async (t) => {
  const { large, respond, settle } = rig(t);
  const [stalled, other] = [respond(1_000), respond(100)];
  await other.readAll();
  await settle();
  assert.deepEqual([stalled.encoded, other.written], [1, 100]);
  stalled.close();
  assert.equal(large.unsentBytes, 0);
});

test('[W-8] at the limit, reads wait in order, but a write or a much smaller read does not', async (t) => {
  const { respond, settle } = rig(t);
  const [first] = [respond(30), respond(30)];
  const later = [respond(30), respond(30), respond(16), respond(30, { isRead: false })];
  const written = () => settle().then(() => later.map((call) => call.written));
  assert.deepEqual(await written(), [0, 0, 1, 1]);
  later[3].close();
  first.close();
  assert.deepEqual(await written(), [1, 0, 1, 1]);
});

test('[W-8] a read that finds no room for 20 s is refused, and the slow readers continue', (t) => {
  const { respond } = rig(t);
  const calls = [respond(30), respond(30), respond(30)];
  const failuresAfter = (ms) => {
    for (let passed = 0; passed < ms; passed += 100) t.mock.timers.tick(100);
    return calls.map(({ failure }) => failure);
  };
  assert.deepEqual(failuresAfter(19_900), [undefined, undefined, undefined]);
  assert.deepEqual(failuresAfter(100), [undefined, undefined, 'too_many_requests']);
});

test('[W-8] waiting reads count as blocked only while none of them gets room', (t) => {
  const { respond } = rig(t);
  const calls = [respond(30), respond(30), respond(30), respond(30)];
  const isBlockedAfter = (ms) => {
    for (let passed = 0; passed < ms; passed += 100) t.mock.timers.tick(100);
    return calls[1].blocksReads();
  };
  assert.equal(isBlockedAfter(900), false);
  calls[0].close();
  assert.deepEqual([isBlockedAfter(900), isBlockedAfter(100)], [false, true]);
  calls[3].close();
  assert.equal(isBlockedAfter(5_000), false);
  respond(30);
  assert.deepEqual([isBlockedAfter(900), isBlockedAfter(100)], [false, true]);
});

test('[W-8] only the responses that take up the room of a blocked queue count as blocking', (t) => {
  const { respond } = rig(t);
  const calls = [respond(30), respond(30), respond(30), respond(16)];
  for (let passed = 0; passed < 1_000; passed += 100) t.mock.timers.tick(100);
  assert.deepEqual(
    calls.map((call) => call.blocksReads()),
    [true, true, false, false],
  );
});

test('[W-8] only a read is refused when the replies take too much memory', (t) => {
  const { respond } = rig(t);
  const first = respond(1, { own: 50 });
  assert.throws(() => respond(1, { own: 1 }), { code: 'too_many_requests' });
  respond(1, { own: 1, isRead: false });
  first.close();
  assert.equal(respond(1, { own: 39 }).failure, undefined);
});

test('[W-8] overwritten pairs are freed, and a response that has begun is still completed', async (t) => {
  const { respond, overwrite } = rig(t);
  const [first, second, waiting] = [respond(30), respond(30), respond(30)];
  await overwrite(19);
  assert.deepEqual([first.encoded, second.encoded, waiting.failure], [1, 1, undefined]);
  await overwrite(1);
  assert.deepEqual([first.encoded, first.written, second.encoded], [30, 1, 30]);
  assert.deepEqual([waiting.failure, waiting.written], ['too_many_requests', 0]);
  await first.readAll();
  assert.equal(first.written, 30);
});

test('writes affect neither replies that are too small to matter nor later ones', async (t) => {
  const { respond, overwrite } = rig(t);
  const small = respond(10);
  await overwrite(1_000);
  assert.equal(small.encoded, 1);
  const later = respond(30);
  await overwrite(0);
  assert.equal(later.encoded, 1);
});

test("a gateway's reply counts in full until it is encoded, which doesn't wait for the client", async (t) => {
  const { respond, settle } = rig(t, { ownsReplies: true });
  const first = respond(30);
  assert.throws(() => respond(30), { code: 'too_many_requests' });
  await settle();
  assert.deepEqual([first.encoded, first.written], [30, 1]);
  assert.equal(respond(30).failure, undefined);
});

test('an encoder that throws aborts only its own response', async (t) => {
  const { large, respond } = rig(t);
  const [broken, other] = [respond(5, { failsAt: 0 }), respond(5)];
  await other.readAll();
  assert.deepEqual([broken.failure, other.written, large.unsentBytes], ['broken', 5, 0]);
});

test('the long lists of unread replies to writes take at most half the limit and one more', async (t) => {
  const { respond, settle } = rig(t);
  const write = (own) => respond(30, { isRead: false, own });
  const [first] = [write(15), write(15)];
  assert.throws(() => write(15), { code: 'answer_too_large', message: /the write was applied/ });
  const short = write(1);
  await settle();
  assert.ok(short.written > 0);
  await first.readAll();
  write(15);
});
