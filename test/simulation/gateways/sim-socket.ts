import { Duplex } from 'node:stream';
import { OneWayChannel } from '../../../server/testing/client-connection.ts';
import type { SimTime } from '../../../server/testing/sim-time.ts';

export interface PathOptions {
  /** Latency in each direction. */
  readonly delayMs: number;
  /** Returns true while no data can pass. */
  readonly isBlocked: () => boolean;
}

const end = Symbol('end');

/** One end of a simulated TCP connection. */
export class SimSocket extends Duplex {
  bytesRead = 0;
  bytesWritten = 0;
  readonly #lane: OneWayChannel<Buffer | typeof end>;
  #other: SimSocket = this;

  private constructor(time: SimTime, path: PathOptions) {
    super({ allowHalfOpen: false });
    this.#lane = new OneWayChannel(time, {
      ...path,
      deliver: (item) => this.#other.#receive(item),
    });
  }

  /** Returns the two ends of a connection. */
  static pair(time: SimTime, path: PathOptions): readonly [SimSocket, SimSocket] {
    const [one, other] = [new SimSocket(time, path), new SimSocket(time, path)];
    one.#other = other;
    other.#other = one;
    return [one, other];
  }

  /** Delivers the data that waited while the path was blocked. */
  flush(): void {
    this.#lane.flush();
  }

  /** Breaks the connection for this end. */
  reset(code: 'ECONNRESET' | 'ECONNREFUSED'): void {
    this.#lane.close();
    this.destroy(Object.assign(new Error(code), { code }));
  }

  #receive(item: Buffer | typeof end): void {
    if (this.destroyed) return;
    if (item === end) {
      this.push(null);
      return;
    }
    this.bytesRead += item.length;
    this.push(item);
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.bytesWritten += chunk.length;
    // Copied, because the writer may reuse its buffer.
    this.#lane.send(Buffer.from(chunk));
    done();
  }

  override _final(done: () => void): void {
    this.#lane.send(end);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (error === null && !this.writableFinished) this.#lane.send(end);
    done(error);
  }
}
