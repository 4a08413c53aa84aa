/** Conditional writes of a single key, each in one transaction. */
import type { CallOptions } from './calls/call.ts';
import { ConflictError, invalid, KeyExistsError, quoted } from './errors.ts';
import { type Bytes, KeyValue, type Selector, toWireBytes } from './key-value.ts';
import type { HeaderReply, PutOptions } from './options.ts';
import { refuseCondition } from './params.ts';
import { compare, type Operation, op } from './txn.ts';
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
  { ifRevision = 0, ...options }: PutOptions,
): Promise<WrittenReply> {
  if (ifRevision !== 0) refuseCondition({ ifRevision });
  const exists: Conflict = (name, modRevision) =>
    new KeyExistsError(`${name} exists, since revision ${modRevision}`, modRevision);
  return writeIf(client, key, 0, op.put(key, value, options), options, exists).then(written);
}

export function update(
  client: TxnClient,
  key: Bytes,
  value: Bytes,
  { ifRevision, ...options }: UpdateOptions,
): Promise<WrittenReply> {
  return writeIf(client, key, ifRevision, op.put(key, value, options), options).then(written);
}

function written({ header }: HeaderReply): WrittenReply {
  return { revision: header.revision };
}

type Conflict = (name: string, modRevision: number, ifRevision: number) => ConflictError;

const changed: Conflict = (name, modRevision, ifRevision) => {
  const now = modRevision === 0 ? 'is gone' : `was written at revision ${modRevision}`;
  return new ConflictError(`${name} ${now}, not ${ifRevision}`, modRevision);
};

/** Runs `write` if the key's modRevision is `ifRevision`, 0 for a missing key; otherwise throws the result of `conflict`. */
export async function writeIf<Outcome extends { readonly revision: number }>(
  client: TxnClient,
  key: Bytes,
  ifRevision: number,
  write: Operation<Outcome>,
  options: CallOptions,
  conflict = changed,
): Promise<Omit<Outcome, 'revision'> & HeaderReply> {
  const reply = await client
    .txn()
    .if(compare.modRevision(key, '=', ifRevision))
    .do(write)
    .else(op.get(key, { keysOnly: true }))
    .commit(options);
  if (!reply.succeeded)
    throw conflict(quoted(toWireBytes(key)), reply.results[0].kv?.modRevision ?? 0, ifRevision);
  const { revision, ...outcome } = reply.results[0];
  return { header: { ...reply.header, revision }, ...outcome };
}

/** Returns the key of a selector. @throws InvalidError if it selects a range. */
export function singleKey(selector: Selector): Bytes {
  if (typeof selector === 'string' || selector instanceof Uint8Array) return selector;
  if ('key' in selector && selector.rangeEnd === undefined) return selector.key;
  throw invalid('ifRevision needs a single key; for a range, use txn().if(...)');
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
  refuseCondition(options);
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
