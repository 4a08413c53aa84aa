import { type ByteString, errorTable } from '@lockstep/client/internal/protocol';
import { KV } from '../gen/rpc_pb.ts';
import { GrpcError, grpcCodes } from '../messages/grpc-status.ts';
import { arrayOf } from '../messages/scalars.ts';
import type { ClusterClient } from './cluster-client.ts';
import type { LeaseCopier } from './lease-copier.ts';
import type { Marker, Operation } from './marker-key.ts';
import { MigrationError, quoteKey } from './progress-events.ts';
import type { Pair } from './range-cursor.ts';

/** Changes per batch. A transaction is limited to 128 operations, including the marker update. */
const operationsMax = 120;
/**
 * Bytes of keys and values per batch, leaving space for other fields under the 1.5 MiB request
 * limit.
 */
const batchBytesMax = 1024 * 1024;
/**
 * A key and value larger than this are written alone, since the marker update wouldn't fit in the
 * same request.
 */
const largePairBytes = 1_572_864 - 4_096;
const leaseAttempts = 5;

export interface WriterHost {
  readonly target: ClusterClient;
  readonly marker: Marker;
  readonly leases: LeaseCopier;
  own(revision: number): void;
}

/** Writes changes to the target in order, batched into transactions. */
export class TargetWriter {
  readonly #host: WriterHost;
  /** The latest change of each key; undefined deletes the key. */
  #batch = new Map<ByteString, Pair | undefined>();
  #bytes = 0;
  changes = 0;
  puts = 0;

  constructor(host: WriterHost) {
    this.#host = host;
  }

  async put(pair: Pair): Promise<void> {
    this.puts++;
    await this.#add(pair.key, pair);
  }

  async remove(key: ByteString): Promise<void> {
    await this.#add(key, undefined);
  }

  /**
   * Adds a change to the batch, replacing any earlier one for that key, since a transaction may
   * write a key only once.
   */
  async #add(key: ByteString, pair: Pair | undefined): Promise<void> {
    const bytes = key.length + (pair?.value.length ?? 0);
    if (this.#batch.size >= operationsMax || this.#bytes + bytes > batchBytesMax)
      await this.flush();
    if (this.#batch.has(key)) this.#bytes -= key.length + (this.#batch.get(key)?.value.length ?? 0);
    this.#batch.set(key, pair);
    this.#bytes += bytes;
    this.changes++;
  }

  /** @throws GrpcError if the target refuses the batch. */
  async flush(): Promise<void> {
    const batch = this.#batch;
    const bytes = this.#bytes;
    this.#batch = new Map();
    this.#bytes = 0;
    for (let attempt = 1; batch.size > 0; attempt++) {
      await this.#ensureLeases(batch);
      try {
        if (bytes > largePairBytes) await this.#writeAlone(batch);
        else await this.write([...batch].map(([key, pair]) => operationOf(key, pair)));
        return;
      } catch (error) {
        // Retry if a lease expired at the target because it wasn't renewed in time.
        const isLeaseMissing = error instanceof GrpcError && error.code === grpcCodes.notFound;
        if (!isLeaseMissing || attempt === leaseAttempts) throw error;
        await this.#host.leases.check();
      }
    }
  }

  /**
   * Copies the batch's leases to the target, and turns a put into a delete if its lease has expired
   * at the source.
   */
  async #ensureLeases(batch: Map<ByteString, Pair | undefined>): Promise<void> {
    for (const [key, pair] of batch) {
      if (pair === undefined || pair.lease === '0') continue;
      if (!(await this.#host.leases.ensure(pair.lease))) batch.set(key, undefined);
    }
  }

  /** Writes the operations and the marker in one transaction. */
  async write(operations: readonly Operation[]): Promise<void> {
    this.#host.own(await this.#host.marker.write(operations));
  }

  /** Writes a pair that is too large to share a request with the marker. The put is idempotent. */
  async #writeAlone(batch: ReadonlyMap<ByteString, Pair | undefined>): Promise<void> {
    const { target } = this.#host;
    for (const [key, pair] of batch) {
      if (pair === undefined) continue;
      const { value, lease } = pair;
      const put = target.call(KV.method.put, { key: arrayOf(key), value, lease });
      const { header } = await put.catch((error: unknown) => {
        throw isTooLarge(error) ? tooLarge(pair) : error;
      });
      this.#host.own(Number(header?.revision ?? 0n));
      // Update the marker: otherwise a resumed migration would attribute this write to another
      // client.
      await this.write([]);
    }
  }
}

/** Returns true if the request exceeded the size limit of etcd or gRPC. */
function isTooLarge(error: unknown): boolean {
  if (!(error instanceof GrpcError)) return false;
  const { message } = error;
  return message === errorTable.request_too_large.text || /message larger than max/.test(message);
}

function tooLarge({ key, value }: Pair): MigrationError {
  return new MigrationError(
    `${quoteKey(key)} is too large for the target (its value is ` +
      `${value.length} bytes). Shrink it on the source, or store it elsewhere`,
  );
}

function operationOf(key: ByteString, pair: Pair | undefined): Operation {
  const bytes = arrayOf(key);
  if (pair === undefined) {
    return { request: { case: 'requestDeleteRange', value: { key: bytes } } };
  }
  const value = { key: bytes, value: pair.value, lease: pair.lease };
  return { request: { case: 'requestPut', value } };
}
