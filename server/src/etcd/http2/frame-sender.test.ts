import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { turn } from '../../../../test/support/time/turn.ts';
import { FrameSender, type WaitingStream } from './frame-sender.ts';

/** With each push, uses up the connection's window and waits again. */
class GreedyStream implements WaitingStream {
  pushes = 0;
  readonly #sender: FrameSender;
  readonly #hasOwn: boolean;

  constructor(sender: FrameSender, hasOwn: boolean) {
    this.#sender = sender;
    this.#hasOwn = hasOwn;
    sender.wait(this, hasOwn);
  }

  push(): void {
    this.pushes++;
    if (this.#hasOwn) this.#sender.data(1, Buffer.alloc(this.#sender.window), false);
    this.#sender.wait(this, this.#hasOwn);
  }
}

test('enlarging a window resumes the streams that wait for it, in order', async () => {
  const sender = new FrameSender(new PassThrough());
  sender.data(1, Buffer.alloc(sender.window), false);
  const waiting = [0, 1, 2].map(() => new GreedyStream(sender, true));
  const narrow = new GreedyStream(sender, false);
  const pushes = () => [...waiting, narrow].map((one) => one.pushes);
  sender.widen(1);
  assert.deepEqual(pushes(), [1, 0, 0, 0]);
  for (let n = 0; n < 3; n++) sender.widen(10);
  assert.deepEqual(pushes(), [2, 1, 1, 0]);
  sender.streamWindow -= 100;
  await turn();
  assert.deepEqual(pushes(), [2, 1, 1, 0]);
  for (let n = 0; n < 100; n++) sender.streamWindow += 1;
  await turn();
  assert.deepEqual(pushes(), [2, 1, 1, 1]);
});

test('callbacks of a sender run in order as writes complete, and the rest when the connection closes', async () => {
  const socket = new PassThrough({ highWaterMark: 1 });
  const sender = new FrameSender(socket);
  const taken: number[] = [];
  for (let n = 0; n < 4; n++) {
    // Two of these buffers make one write.
    sender.add(Buffer.alloc(140_000));
    sender.whenTaken(() => taken.push(n));
  }
  await new Promise((resolve) => socket.once('readable', resolve));
  assert.deepEqual(taken, []);
  socket.read();
  await turn();
  assert.deepEqual(taken, [0, 1]);
  sender.close();
  assert.deepEqual(taken, [0, 1, 2, 3]);
});
