import type { ResponseHeader } from '../etcd/gen/rpc_pb.ts';
import { arrayOf } from '../etcd/messages/bytes.ts';
import type { KeyRange, Stamp } from '../store.ts';

export function rangeMessage({ key, rangeEnd }: KeyRange): {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
} {
  return { key: arrayOf(key), rangeEnd: arrayOf(rangeEnd) };
}

export function stampOf(header: ResponseHeader | undefined): Stamp {
  return { revision: Number(header?.revision ?? 0n), term: Number(header?.raftTerm ?? 0n) };
}
