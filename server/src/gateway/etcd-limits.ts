/**
 * Probes etcd's request limits, which no API reports. The probes have empty keys, so etcd rejects
 * them before it checks permissions or writes to its log.
 */
import { limits, RequestError } from '@lockstep/client/internal/protocol';
import { KV } from '../etcd/gen/rpc_pb.ts';
import type { RequestLimits } from '../service/request-validation.ts';
import type { EtcdUser } from './upstream-types.ts';

/** etcd's gRPC message size limit exceeds its `--max-request-bytes` by this much. */
const messageSlackBytes = 512 * 1024;
/**
 * Operations that an exactly-once write adds to a transaction: two conditions, and the put of its
 * receipt.
 */
const receiptOperations = 3;
/**
 * Bytes reserved for the write's receipt and the user, since etcd's limit applies to the whole
 * encoded request.
 */
const receiptBytes = 1024;
const encodingBytesPerOperation = 48;

/** Returns the limits for an exactly-once write. @param own the gateway's own limits. */
export async function findLimits(etcd: EtcdUser, own: RequestLimits): Promise<RequestLimits> {
  const operations = await probeOperationsMax(
    etcd,
    Math.min(own.operationsMax, limits.largeTxnWritesMax),
  );
  const bytes = await probeBytesMax(etcd, own.bytesMax);
  return {
    operationsMax: Math.max(1, operations - receiptOperations),
    bytesMax: bytes - Math.min(receiptBytes + operations * encodingBytesPerOperation, bytes >> 1),
  };
}

async function probeOperationsMax(etcd: EtcdUser, most: number): Promise<number> {
  const accepts = async (count: number): Promise<boolean> =>
    !(await limitError(etcd.call(KV.method.txn, { compare: Array(count).fill({}) })));
  const usual = limits.txnOperationsMax;
  let [accepted, refused] = (await accepts(usual + 1)) ? [usual + 1, most + 1] : [0, usual + 1];
  while (refused - accepted > 1) {
    const count = refused === usual + 1 ? usual : (accepted + refused) >> 1;
    if (await accepts(count)) accepted = count;
    else refused = count;
  }
  return accepted;
}

async function probeBytesMax(etcd: EtcdUser, most: number): Promise<number> {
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
async function limitError(call: Promise<unknown>): Promise<RequestError | undefined> {
  try {
    await call;
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    if (error.code === 'too_many_operations' || error.code === 'request_too_large') return error;
    if (error.code !== 'empty_key') throw error;
  }
  return undefined;
}
