import { limits } from '@lockstep/client/protocol';

/** Returns the size of the largest message: that of the largest request plus an allowance for gRPC (etcd: grpcOverheadBytes). */
export function messageBytesFor(requestBytesMax: number): number {
  return requestBytesMax + 512 * 1024;
}

export const messageBytesMax = messageBytesFor(limits.requestBytesMax);
