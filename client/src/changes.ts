/** Conditional writes of a single key, each in one transaction. */
import type { CallOptions } from './calls/call.ts';
import { ConflictError, KeyExistsError, quoted } from './errors.ts';
import { type Bytes, KeyValue, toWireBytes } from './key-value.ts';
import type { PutOptions } from './options.ts';
import { compare, op } from './txn.ts';
import type { TxnBuilder } from './txn-builder.ts';

/** Return value for the callback of {@link modify} that deletes the key. */
export const deleteKey: unique symbol = Symbol('delete the key');

export interface UpdateOptions extends PutOptions {
  /** Write only if this is the key's current modRevision. */
  readonly ifRevision: number;
}

export interface WrittenReply {
  /** The new modRevision of the key. */
  readonly revision: number;
}

interface TxnClient {
  get(key: Bytes, options: CallOptions): Promise<KeyValue | undefined>;
  txn(): TxnBuilder<readonly [], readonly []>;
}

export function create(
  client: TxnClient,
  key: Bytes,
  value: Bytes,
  options: PutOptions,
): Promise<WrittenReply> {
  return writeIf(client, key, value, { ...options, ifRevision: 0 }, (modRevision, name) => {
    const message = `${name} exists, since revision ${modRevision}`;
    return new KeyExistsError(message, modRevision);
  });
}

export function update(
  client: TxnClient,
  key: Bytes,
  value: Bytes,
  options: UpdateOptions,
): Promise<WrittenReply> {
  return writeIf(client, key, value, options, (modRevision, name) => {
    const now = modRevision === 0 ? 'is gone' : `was written at revision ${modRevision}`;
    return new ConflictError(`${name} ${now}, not ${options.ifRevision}`, modRevision);
  });
}

/** Writes a key if its modRevision is `ifRevision`, 0 for a missing key; otherwise throws the result of `conflict`. */
async function writeIf(
  client: TxnClient,
  key: Bytes,
  value: Bytes,
  options: UpdateOptions,
  conflict: (modRevision: number, name: string) => ConflictError,
): Promise<WrittenReply> {
  const { ifRevision, ...how } = options;
  const reply = await client
    .txn()
    .if(compare.modRevision(key, '=', ifRevision))
    .do(op.put(key, value, how))
    .else(op.get(key, { keysOnly: true }))
    .commit(options);
  if (reply.succeeded) return { revision: reply.results[0].revision };
  throw conflict(reply.results[0].kv?.modRevision ?? 0, quoted(toWireBytes(key)));
}

/** @returns the key-value pair after the change; undefined if the key does not exist. */
export async function modify(
  client: TxnClient,
  key: Bytes,
  change: (
    current: KeyValue | undefined,
  ) => Promise<Bytes | typeof deleteKey | undefined> | Bytes | typeof deleteKey | undefined,
  options: CallOptions & { readonly lease?: string | undefined },
): Promise<{ readonly kv: KeyValue | undefined; readonly revision: number }> {
  const { lease, ...call } = options;
  for (;;) {
    const current = await client.get(key, call);
    const next = await change(current);
    const modRevision = current?.modRevision ?? 0;
    if (next === undefined || (next === deleteKey && current === undefined)) {
      return { kv: current, revision: modRevision };
    }
    const write =
      next === deleteKey
        ? op.delete(key)
        : op.put(
            key,
            next,
            lease === undefined ? { ignoreLease: current !== undefined } : { lease },
          );
    // The reply has no value, because the cluster stores only small replies for a retry.
    const reply = await client
      .txn()
      .if(compare.modRevision(key, '=', modRevision))
      .do(write, op.get(key, { keysOnly: true }))
      .commit(call);
    if (!reply.succeeded) continue;
    const { kv, revision } = reply.results[1];
    const value = write.wire.put?.value ?? '';
    return { kv: kv && new KeyValue({ ...kv.toJSON(), value }), revision };
  }
}
