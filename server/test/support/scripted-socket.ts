import { Duplex } from 'node:stream';
import { turn } from '../../../test/support/time/turn.ts';
import { framesIn, preface, type ReceivedFrame } from './http2-frames.ts';

/** The socket of an HTTP/2 client whose server is a test. */
export class ScriptedSocket extends Duplex {
  #sent: Buffer[] = [];
  #hasPreface = false;

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: () => void): void {
    this.#sent.push(chunk);
    done();
  }

  /**
   * Sends frames to the client, and returns the frames that the client has sent since the last
   * call.
   */
  async exchange(...frames: readonly Buffer[]): Promise<ReceivedFrame[]> {
    if (frames.length > 0) this.push(Buffer.concat(frames));
    // The client reads in one turn and writes at the end of the next.
    for (let turns = 0; turns < 3; turns++) await turn();
    const sent = Buffer.concat(this.#sent.splice(0));
    if (this.#hasPreface) return framesIn(sent);
    this.#hasPreface = true;
    return framesIn(sent.subarray(preface.length));
  }
}
