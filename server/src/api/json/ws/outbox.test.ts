import assert from 'node:assert/strict';
import test from 'node:test';
import { SendBudget } from '../../send-budget.ts';
import { encoded, messageOf } from './frames.ts';
import { type ByteSink, FlushScheduler, Outbox } from './outbox.ts';

/** Decodes frames to messages with their number of frames. */
function decode(bytes: Buffer): { text: string; frames: number }[] {
  const messages: { text: string; frames: number }[] = [];
  let parts: Buffer[] = [];
  let at = 0;
  while (at < bytes.length) {
    const first = bytes[at] ?? 0;
    const short = bytes[at + 1] ?? 0;
    at += 2;
    let length = short;
    if (short === 126) {
      length = bytes.readUInt16BE(at);
      at += 2;
    } else if (short === 127) {
      length = Number(bytes.readBigUInt64BE(at));
      at += 8;
    }
    assert.equal(first & 0x0f, parts.length === 0 ? 1 : 0);
    parts.push(bytes.subarray(at, at + length));
    at += length;
    if ((first & 0x80) === 0) continue;
    messages.push({ text: Buffer.concat(parts).toString(), frames: parts.length });
    parts = [];
  }
  assert.equal(parts.length, 0);
  return messages;
}

class Recorder implements ByteSink {
  readonly writes: Buffer[] = [];
  open = true;
  #done: (() => void) | undefined;

  isOpen(): boolean {
    return this.open;
  }

  write(bytes: Uint8Array, done: () => void): void {
    assert.equal(this.#done, undefined, 'one write at a time');
    this.writes.push(Buffer.from(bytes));
    this.#done = done;
  }

  /** Completes the pending write. Returns false if no write is pending. */
  take(): boolean {
    const done = this.#done;
    this.#done = undefined;
    done?.();
    return done !== undefined;
  }
}

function bench(unsentBytesMax = 1000, bytesMax = 1_000_000) {
  const sink = new Recorder();
  const budget = new SendBudget(bytesMax);
  const rooms: number[] = [];
  const outbox = new Outbox({
    sink,
    turn: new FlushScheduler(),
    budget,
    unsentBytesMax,
    onWritable: () => rooms.push(outbox.unsentBytes),
  });
  return { sink, budget, rooms, outbox };
}

const turnEnd = () => new Promise<void>((resolve) => setImmediate(resolve));

test('messages of the same event-loop turn are sent in one write', async () => {
  const { sink, outbox } = bench();
  for (const text of ['one', 'zwei ü', '三']) outbox.send(text);
  assert.equal(sink.writes.length, 0);
  await turnEnd();
  assert.equal(sink.writes.length, 1);
  const messages = decode(sink.writes[0] ?? Buffer.alloc(0));
  assert.deepEqual(
    messages.map(({ text }) => text),
    ['one', 'zwei ü', '三'],
  );
});

test('[W-9] messages of any length arrive unchanged, and long messages are sent in fragments of 256 KiB', async () => {
  const lengths = [0, 1, 125, 126, 127, 65_535, 65_536, 262_134, 262_135, 262_144, 1_000_000];
  const texts = lengths.map((length) => `${'ü'.repeat(length >> 1)}${'x'.repeat(length & 1)}`);
  const { sink, outbox, budget } = bench(1e9, 1e9);
  for (const text of texts) outbox.send(text);
  await turnEnd();
  while (sink.take()) await turnEnd();
  const messages = decode(Buffer.concat(sink.writes));
  assert.ok(texts.every((text, index) => messages[index]?.text === text));
  assert.deepEqual(
    messages.map(({ text }) => Buffer.byteLength(text)),
    lengths,
  );
  assert.equal(messages.at(-1)?.frames, 4);
  assert.ok(sink.writes.every((write) => write.length <= 256 * 1024 + 10));
  assert.deepEqual([outbox.unsentBytes, budget.bytes], [0, 0]);
});

test('[W-8] the outbox is full at its limit and writable again at half the limit', async () => {
  const { sink, rooms, outbox } = bench(1000);
  outbox.send('x'.repeat(400));
  await turnEnd();
  outbox.send('x'.repeat(599));
  assert.equal(outbox.isFull, false);
  outbox.send('y');
  assert.equal(outbox.isFull, true);
  sink.take();
  assert.deepEqual([outbox.isFull, outbox.unsentBytes], [true, 600]);
  sink.take();
  assert.deepEqual([outbox.isFull, rooms, outbox.writesDone], [false, [0], 2]);
});

test('[W-8] when all connections together exceed their limit, each may still queue one response', async () => {
  const { sink, budget, outbox } = bench(1000, 5000);
  budget.bytes = 6000;
  outbox.send('x');
  assert.equal(outbox.isFull, true);
  await turnEnd();
  sink.take();
  assert.equal(outbox.isFull, false);
});

test('close() drops pending messages and releases their bytes from the budget', async () => {
  const { sink, budget, outbox } = bench();
  outbox.send('one');
  await turnEnd();
  outbox.send('two');
  outbox.close();
  sink.take();
  outbox.send('three');
  await turnEnd();
  assert.deepEqual([sink.writes.length, budget.bytes], [1, 0]);
});

test('nothing is written after the close frame', async () => {
  const { sink, budget, outbox } = bench();
  outbox.send('late');
  sink.open = false;
  await turnEnd();
  assert.deepEqual([sink.writes.length, budget.bytes], [0, 0]);
});

test('end() waits until earlier messages are written', async () => {
  const { sink, outbox } = bench();
  let ended = 0;
  outbox.send('one');
  outbox.end(() => ended++);
  await turnEnd();
  assert.equal(ended, 0);
  sink.take();
  assert.equal(ended, 1);
  outbox.end(() => ended++);
  assert.equal(ended, 2);
});

test('sent messages are released even if the outbox is never empty', async () => {
  const { sink, outbox } = bench(1e9, 1e9);
  const text = 'x'.repeat(100_000);
  for (let n = 0; n < 3000; n++) outbox.send(text);
  await turnEnd();
  let taken = 0;
  while (sink.take()) taken++;
  assert.equal(taken, 1500);
  assert.equal(decode(Buffer.concat(sink.writes)).length, 3000);
});

test('frames that were encoded in advance keep their place, and only small ones are copied', async () => {
  const { sink, outbox, budget } = bench(1e9, 1e9);
  const lengths = [10, 20_000, 20_001, 11, 12, 300_000, 13];
  const texts = lengths.map((length) => 'x'.repeat(length));
  for (const text of texts) {
    outbox.sendMessage(encoded(messageOf(text, undefined)));
    if (text.length === 10) await turnEnd();
  }
  while (sink.take()) await turnEnd();
  assert.deepEqual(
    decode(Buffer.concat(sink.writes)).map(({ text }) => text),
    texts,
  );
  assert.deepEqual(
    sink.writes.slice(0, 4).map((write) => decode(write).length),
    [1, 1, 1, 2],
  );
  assert.equal(budget.bytes, 0);
});
