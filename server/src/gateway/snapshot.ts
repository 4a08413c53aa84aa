import type { EtcdStream } from '../etcd/client/etcd-stream.ts';
import type { Maintenance } from '../etcd/gen/rpc_pb.ts';
import type { SnapshotStream, Stamp } from '../store.ts';
import { tableErrorOf } from './errors.ts';
import { stampOf } from './kv-codec.ts';

type SnapshotCall = EtcdStream<typeof Maintenance.method.snapshot>;

/** etcd sends the SHA-256 of the database after the database. */
const checksumBytes = 32;

/** The database file of an etcd member, without the checksum at its end. */
export class UpstreamSnapshot implements SnapshotStream {
  readonly stamp: Stamp;
  readonly totalBytes: number | undefined;
  readonly #call: SnapshotCall;
  readonly #answers: ReturnType<SnapshotCall['answers']>;
  /** The next chunk, held back until we know that it isn't the trailing checksum. */
  #nextChunk: Uint8Array | undefined;

  private constructor(
    call: SnapshotCall,
    answers: ReturnType<SnapshotCall['answers']>,
    first: { readonly stamp: Stamp; readonly blob: Uint8Array; readonly totalBytes: number },
  ) {
    this.#call = call;
    this.#answers = answers;
    this.stamp = first.stamp;
    this.totalBytes = first.totalBytes;
    this.#nextChunk = first.blob;
  }

  /**
   * @param latest the stamp to use if the responses have no header, as with etcd. @throws GrpcError
   * (rejects)
   */
  static async begin(call: SnapshotCall, latest: Stamp): Promise<UpstreamSnapshot> {
    const answers = call.answers();
    call.send({});
    call.end();
    const { value } = await answers.next();
    const { blob = new Uint8Array(), remainingBytes = 0n, header } = value ?? {};
    const totalBytes = blob.length + Number(remainingBytes);
    const stamp = header?.revision ? stampOf(header) : latest;
    return new UpstreamSnapshot(call, answers, { stamp, blob, totalBytes });
  }

  async next(): Promise<Uint8Array | undefined> {
    const part = this.#nextChunk;
    this.#nextChunk = undefined;
    if (part === undefined) return undefined;
    try {
      const { value, done } = await this.#answers.next();
      if (done === true) return part.length === checksumBytes ? undefined : part;
      this.#nextChunk = value.blob;
      return part;
    } catch (error) {
      throw tableErrorOf(error);
    }
  }

  close(): void {
    this.#call.cancel();
  }
}
