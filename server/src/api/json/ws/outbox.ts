import type { ByteString } from '@lockstep/client/protocol';
import { type SendBudget, SendBudgetShare } from '../../send-budget.ts';
import { pieceBytes } from '../../write-pieces.ts';
import {
  continuationFrame,
  finalBit,
  headerBytes,
  headerBytesMax,
  type Message,
  messageOf,
  writeFrame,
  writeHeader,
  writePayload,
} from './frames.ts';

export interface ByteSink {
  /** Returns false when the WebSocket is closing or closed. */
  isOpen(): boolean;
  /** Calls `done` when the bytes are written to the socket; never if the write fails. */
  write(bytes: Uint8Array, done: () => void): void;
}

/**
 * Used to schedule microtasks: `then` on a resolved promise is much faster than `queueMicrotask`.
 */
const resolved = Promise.resolve();

/** Flushes each outbox once, after all promise callbacks that are due. */
export class FlushScheduler {
  #waiting: Outbox[] = [];

  add(outbox: Outbox): void {
    if (this.#waiting.push(outbox) === 1) void resolved.then(this.#afterMicrotasks);
  }

  readonly #afterMicrotasks = (): void => process.nextTick(this.#run);

  readonly #run = (): void => {
    const outboxes = this.#waiting;
    this.#waiting = [];
    for (const outbox of outboxes) outbox.flush();
  };
}

export interface OutboxOptions {
  readonly sink: ByteSink;
  readonly turn: FlushScheduler;
  /** Unsent bytes of all connections of a member. */
  readonly budget: SendBudget;
  /** The outbox is full at this many unsent bytes, and writable again at half as many. */
  readonly unsentBytesMax: number;
  readonly onWritable: () => void;
}

/**
 * Maximum size of a write and of a frame; longer messages are sent in fragments (RFC 6455, 5.4).
 */
const writeBytesMax = pieceBytes;
/** Copying a larger frame costs more than a separate system call. */
const copiedBytesMax = 8 * 1024;
/** Sent messages are trimmed from the front of the queue once this many have accumulated. */
const sentMessagesMax = 1024;

/**
 * The message queue for one WebSocket. Sends all messages from one event loop iteration in one
 * system call. Only one write is in flight at a time, so {@link writesDone} shows whether the
 * client is reading. The `ws` library itself writes only control frames, which are allowed between
 * fragments.
 */
export class Outbox {
  readonly #options: OutboxOptions;
  readonly #share: SendBudgetShare;
  #messages: Message[] = [];
  #head = 0;
  /** A message that is sent in fragments, and the number of bytes already sent. */
  #fragmented: { readonly opcode: number; readonly bytes: Buffer; at: number } | undefined;
  #unsentBytes = 0;
  #writingBytes = 0;
  #scheduled = false;
  #full = false;
  #closed = false;
  #onEmpty: (() => void) | undefined;
  writesDone = 0;

  constructor(options: OutboxOptions) {
    this.#options = options;
    this.#share = new SendBudgetShare(options.budget);
  }

  get unsentBytes(): number {
    return this.#unsentBytes;
  }

  get isFull(): boolean {
    return this.#full;
  }

  /**
   * Queues a message.
   * @param values raw values to append after the text, which makes the message binary.
   */
  send(text: string, values?: readonly ByteString[]): void {
    this.sendMessage(messageOf(text, values));
  }

  sendMessage(message: Message): void {
    if (this.#closed) return;
    this.#messages.push(message);
    this.#addUnsentBytes(message.size);
    const { budget, unsentBytesMax, turn } = this.#options;
    if (this.#unsentBytes >= unsentBytesMax || budget.isUsedUp) this.#full = true;
    if (this.#scheduled || this.#writingBytes > 0) return;
    this.#scheduled = true;
    turn.add(this);
  }

  /** Calls `onEmpty` when all messages are written, immediately if the outbox is empty. */
  end(onEmpty: () => void): void {
    if (this.#unsentBytes === 0) onEmpty();
    else this.#onEmpty = onEmpty;
  }

  close(): void {
    this.#closed = true;
    this.#messages = [];
    this.#head = 0;
    this.#fragmented = undefined;
    this.#addUnsentBytes(-this.#unsentBytes);
  }

  flush(): void {
    this.#scheduled = false;
    if (this.#closed || this.#writingBytes > 0) return;
    if (!this.#options.sink.isOpen()) {
      this.close();
      return;
    }
    const chunk = this.#fragmented === undefined ? this.#nextFrames() : this.#nextFragment();
    if (chunk !== undefined) this.#options.sink.write(chunk, this.#written);
  }

  readonly #written = (): void => {
    if (this.#closed) return;
    this.writesDone++;
    this.#addUnsentBytes(-this.#writingBytes);
    this.#writingBytes = 0;
    this.flush();
    if (this.#full && this.#canSend()) {
      this.#full = false;
      this.#options.onWritable();
    }
    if (this.#unsentBytes > 0) return;
    const onEmpty = this.#onEmpty;
    this.#onEmpty = undefined;
    onEmpty?.();
  };

  #canSend(): boolean {
    if (this.#unsentBytes === 0) return true;
    const { budget, unsentBytesMax } = this.#options;
    return this.#unsentBytes < unsentBytesMax / 2 && !budget.isUsedUp;
  }

  #addUnsentBytes(bytes: number): void {
    this.#unsentBytes += bytes;
    this.#share.change(bytes);
  }

  /**
   * Frames as many whole messages as fit into one write. Returns undefined if no message is
   * pending.
   */
  #nextFrames(): Uint8Array | undefined {
    const messages = this.#messages;
    const first = messages[this.#head];
    if (first === undefined) return undefined;
    if (first.frame !== undefined && this.#goesAlone(first)) {
      this.#dequeue(this.#head + 1);
      this.#writingBytes = first.size;
      return first.frame;
    }
    let end = this.#head;
    let bytes = 0;
    let payload = 0;
    for (; end < messages.length; end++) {
      const size = messages[end]?.size ?? 0;
      if (bytes + size + headerBytesMax > writeBytesMax) break;
      bytes += size + headerBytes(size);
      payload += size;
    }
    if (end === this.#head) return this.#startFragments(first);
    const target = Buffer.allocUnsafe(bytes);
    let at = 0;
    for (let index = this.#head; index < end; index++)
      at = writeFrame(target, at, messages[index] as Message);
    this.#dequeue(end);
    this.#writingBytes = payload;
    return target;
  }

  /** Returns whether the next message should get a write of its own instead of being copied. */
  #goesAlone({ size }: Message): boolean {
    if (size + headerBytesMax > writeBytesMax) return false;
    return size >= copiedBytesMax || this.#head === this.#messages.length - 1;
  }

  /** Removes the messages before `end`; frees their memory in batches. */
  #dequeue(end: number): void {
    this.#head = end;
    if (end === this.#messages.length) this.#messages.length = 0;
    else if (end >= sentMessagesMax) this.#messages = this.#messages.slice(end);
    else return;
    this.#head = 0;
  }

  #startFragments(message: Message): Uint8Array | undefined {
    const bytes = Buffer.allocUnsafe(message.size);
    writePayload(bytes, 0, message);
    this.#fragmented = { opcode: message.opcode, bytes, at: 0 };
    this.#dequeue(this.#head + 1);
    return this.#nextFragment();
  }

  #nextFragment(): Uint8Array | undefined {
    const long = this.#fragmented;
    if (long === undefined) return undefined;
    const part = long.bytes.subarray(long.at, long.at + writeBytesMax);
    const opcode = long.at === 0 ? long.opcode : continuationFrame;
    long.at += part.length;
    const isLast = long.at === long.bytes.length;
    const chunk = Buffer.allocUnsafe(part.length + headerBytesMax);
    const start = writeHeader(chunk, 0, isLast ? opcode | finalBit : opcode, part.length);
    part.copy(chunk, start);
    if (isLast) this.#fragmented = undefined;
    this.#writingBytes = part.length;
    return chunk.subarray(0, start + part.length);
  }
}
