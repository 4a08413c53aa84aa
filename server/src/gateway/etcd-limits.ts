/**
 * Finds the limits of an etcd, which no call reports. The requests have empty keys, so etcd refuses
 * each of them before it asks for a right or uses its log.
 */
import { limits, TableError } from '@lockstep/client/protocol';
import { KV } from '../etcd/gen/rpc_pb.ts';
import type { RequestLimits } from '../service/checks.ts';
import type { EtcdUser } from './calls.ts';

/** etcd receives messages that exceed its `--max-request-bytes` by this much. */
const messageSlackBytes = 512 * 1024;
/** The transaction around that of a user has two conditions, and the branch has the receipt. */
const receiptOperations = 3;
/** etcd counts the whole encoded request, which also has the receipt and the user. */
const receiptBytes = 1024;
const encodingBytesPerOperation = 48;

/** Returns what a numbered write may have. @param own the limits of the gateway. */
export async function findLimits(etcd: EtcdUser, own: RequestLimits): Promise<RequestLimits> {
  const operations = await operationsMax(
    etcd,
    Math.min(own.operationsMax, limits.largeTxnWritesMax),
  );
  const bytes = await bytesMax(etcd, own.bytesMax);
  return {
    operationsMax: Math.max(1, operations - receiptOperations),
    bytesMax: bytes - Math.min(receiptBytes + operations * encodingBytesPerOperation, bytes >> 1),
  };
}

async function operationsMax(etcd: EtcdUser, most: number): Promise<number> {
  const takes = async (count: number): Promise<boolean> =>
    !(await limitError(etcd.call(KV.method.txn, { compare: Array(count).fill({}) })));
  const usual = limits.txnOperationsMax;
  let [taken, refused] = (await takes(usual + 1)) ? [usual + 1, most + 1] : [0, usual + 1];
  while (refused - taken > 1) {
    const count = refused === usual + 1 ? usual : (taken + refused) >> 1;
    if (await takes(count)) taken = count;
    else refused = count;
  }
  return taken;
}

async function bytesMax(etcd: EtcdUser, most: number): Promise<number> {
  for (let bytes: number = limits.requestBytesMax; ; bytes = Math.min(4 * bytes, most)) {
    const rangeEnd = new Uint8Array(bytes + messageSlackBytes);
    const error = await limitError(etcd.call(KV.method.range, { rangeEnd }));
    if (error !== undefined) {
      const [, told] = /vs\. (\d+)\)/.exec(error.message) ?? [];
      return Number(told) > messageSlackBytes
        ? Number(told) - messageSlackBytes
        : limits.requestBytesMax;
    }
    if (bytes >= most) return most;
  }
}

/** Returns undefined if the request was within the limits. */
async function limitError(call: Promise<unknown>): Promise<TableError | undefined> {
  try {
    await call;
  } catch (error) {
    if (!(error instanceof TableError)) throw error;
    if (error.code === 'too_many_operations' || error.code === 'request_too_large') return error;
    if (error.code !== 'empty_key') throw error;
  }
  return undefined;
}
