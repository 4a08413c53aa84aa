import { EtcdClient, type EtcdUser } from '../../../server/src/etcd/client/etcd-client.ts';
import { KV, Watch } from '../../../server/src/etcd/gen/rpc_pb.ts';
import type { Keys, Pair } from '../../support/checkers/history.ts';

export interface StoredEvent {
  readonly revision: number;
  readonly key: string;
  /** Empty for a delete. */
  readonly value: string;
}

/** Reads a range of keys directly from a member of etcd, without a gateway. */
export class EtcdReader implements Disposable {
  readonly #client: EtcdClient;
  readonly #range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };

  constructor(address: string, { key, rangeEnd = '' }: Keys, user?: EtcdUser) {
    this.#client = new EtcdClient({ endpoints: [address], user, callTimeoutMs: 5_000 });
    this.#range = { key: Buffer.from(key), rangeEnd: Buffer.from(rangeEnd) };
  }

  /** Returns the keys without their leases, and the revision of the store. */
  async read(): Promise<{ readonly revision: number; readonly pairs: Pair[] }> {
    const { header, kvs } = await this.#client.call(KV.method.range, this.#range);
    const pairs = kvs.map((kv) => ({
      key: textOf(kv.key),
      value: textOf(kv.value),
      createRevision: Number(kv.createRevision),
      modRevision: Number(kv.modRevision),
      version: Number(kv.version),
    }));
    return { revision: Number(header?.revision), pairs };
  }

  /** Returns all events up to the revision of one of them. */
  async history(until: number): Promise<StoredEvent[]> {
    const watch = await this.#client.open(Watch.method.watch);
    const value = { ...this.#range, startRevision: 1n };
    watch.send({ requestUnion: { case: 'createRequest', value } });
    const history: StoredEvent[] = [];
    for await (const { events } of watch.answers()) {
      for (const { kv } of events) {
        if (kv === undefined) continue;
        history.push({
          revision: Number(kv.modRevision),
          key: textOf(kv.key),
          value: textOf(kv.value),
        });
      }
      if ((history.at(-1)?.revision ?? 0) >= until)
        return history.filter(({ revision }) => revision <= until);
    }
    throw new Error(`the watch of etcd ended before revision ${until}`);
  }

  [Symbol.dispose](): void {
    this.#client.close();
  }
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}
