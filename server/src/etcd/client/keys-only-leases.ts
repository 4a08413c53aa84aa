/**
 * etcd 3.7 answers a keys-only range from its index, which has no leases, unless the range is
 * sorted by value. Sorting by value would change which keys fit in a limit, so the leases come from
 * further reads. These transfer no values, but etcd loads all values of a range to sort it. Each
 * range therefore covers only a few keys, and one transaction carries many ranges.
 */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { type ByteString, noLease } from '@lockstep/client/internal/protocol';
import {
  RangeRequest_SortTarget,
  type RangeRequestSchema,
  type TxnRequestSchema,
  type TxnResponse,
} from '../gen/rpc_pb.ts';
import { arrayOf, bytesOf } from '../messages/scalars.ts';

const keysPerRange = 16;
/** etcd's default limit is 128. */
const rangesPerTxn = 64;

interface KeyVersion {
  readonly key: ByteString;
  readonly modRevision: number;
  readonly lease: string;
}

export interface KeysOnlyRead {
  /**
   * The revision of the read. If the read was part of a transaction that went on to change a key,
   * that key is looked up at the revision before.
   */
  readonly revision: number;
  /** False if a filter or a limit may have left out keys in between those of the result. */
  readonly isContiguous: boolean;
  readonly serializable: boolean;
}

export type RunTxn = (request: MessageInitShape<typeof TxnRequestSchema>) => Promise<TxnResponse>;

type Range = MessageInitShape<typeof RangeRequestSchema>;

/** Returns the result of a keys-only range with its leases. */
export async function withLeases<Version extends KeyVersion>(
  kvs: readonly Version[],
  { revision, isContiguous, serializable }: KeysOnlyRead,
  run: RunTxn,
): Promise<readonly Version[]> {
  if (kvs.some(({ lease }) => lease !== noLease)) return kvs;
  const pending = new Map(kvs.map((kv) => [kv.key, kv]));
  const leases = new Map<ByteString, string>();
  for (const at of [revision, revision - 1]) {
    const size = isContiguous && at === revision ? keysPerRange : 1;
    const ranges = groupsOf([...pending.keys()].sort(), size).map((keys) =>
      rangeOver(keys, at, serializable),
    );
    for (const batch of groupsOf(ranges, rangesPerTxn)) {
      for (const found of await readAll(batch, run)) {
        if (pending.get(found.key)?.modRevision !== found.modRevision) continue;
        pending.delete(found.key);
        leases.set(found.key, found.lease);
      }
    }
  }
  return kvs.map((kv) => ({ ...kv, lease: leases.get(kv.key) ?? noLease }));
}

function rangeOver(keys: readonly ByteString[], revision: number, serializable: boolean): Range {
  return {
    key: arrayOf(keys[0] as ByteString),
    rangeEnd: arrayOf(`${keys.at(-1)}\0` as ByteString),
    revision: BigInt(revision),
    keysOnly: true,
    sortTarget: RangeRequest_SortTarget.VALUE,
    serializable,
  };
}

async function readAll(ranges: readonly Range[], run: RunTxn): Promise<KeyVersion[]> {
  const { responses } = await run({
    success: ranges.map((value) => ({ request: { case: 'requestRange', value } })),
  });
  return responses
    .flatMap(({ response }) => (response.case === 'responseRange' ? response.value.kvs : []))
    .map(({ key, modRevision, lease }) => ({
      key: bytesOf(key),
      modRevision: Number(modRevision),
      lease,
    }));
}

function groupsOf<Item>(items: readonly Item[], size: number): Item[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, at) =>
    items.slice(at * size, (at + 1) * size),
  );
}
