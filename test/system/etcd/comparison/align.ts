import { KV, Lease } from '../../../../server/src/etcd/gen/rpc_pb.ts';
import {
  bytes,
  type RpcCall,
  rpcCall,
} from '../../../../server/test/support/store-requests/messages.ts';
import type { ComparedApi } from './compared-api.ts';
import { asArray, field, revisionOf } from './json.ts';

/** {@link align} writes keys to close a gap between the revisions of at most this size. */
const apartMax = 5_000;
const all = { key: bytes('\0'), rangeEnd: bytes('\0') };
const put = rpcCall(KV.method.put, { key: bytes('~') });
const clear = rpcCall(KV.method.deleteRange, all);

/**
 * Brings both stores to the same state: no lease, no watch, one key, no history, equal revisions.
 * Returns the revision.
 */
export async function align(stores: readonly ComparedApi[]): Promise<number> {
  const revisions = await Promise.all(stores.map(empty));
  const target = Math.max(...revisions);
  const apart = target - Math.min(...revisions);
  if (apart > apartMax) throw new Error(`the revisions are ${revisions}: too far apart to align`);
  const ended = await Promise.all(
    stores.map(async (store, at) => {
      for (let now = revisions[at] ?? 0; now < target;) now = await revisionAfter(store, put);
      await revisionAfter(store, clear);
      const revision = await revisionAfter(store, put);
      await revisionAfter(store, rpcCall(KV.method.compact, { revision: BigInt(revision) }));
      return revision;
    }),
  );
  const [first = 0] = ended;
  if (ended.some((revision) => revision !== first)) {
    throw new Error(`equal writes led to the revisions ${ended}`);
  }
  return first;
}

async function empty(store: ComparedApi): Promise<number> {
  await store.closeStreams();
  await revisionAfter(store, clear);
  const { answers } = await store.call(rpcCall(Lease.method.leaseLeases, {}));
  for (const lease of asArray(field(answers[0], 'leases'))) {
    // The lease may have expired in the meantime, so errors are ignored.
    await store.call(rpcCall(Lease.method.leaseRevoke, { ID: String(field(lease, 'ID')) }));
  }
  return revisionAfter(store, put);
}

async function revisionAfter(store: ComparedApi, call: RpcCall): Promise<number> {
  const { code, message, answers } = await store.call(call);
  if (code !== 0) throw new Error(`${store.name} cannot be cleared: ${code} ${message}`);
  return revisionOf(answers[0]);
}
