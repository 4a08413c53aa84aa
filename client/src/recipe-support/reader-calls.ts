import type { ClientsResult, ReadersResult, WatchReportParams } from '../../protocol/index.ts';
import type { CallOptions } from '../calls/call.ts';
import type { Client } from '../core/client.ts';
import { wireOf } from '../core/client-internals.ts';

/** Sends a notification, which needs no response and which a member of 2.0 ignores [W-110]. */
export function reportReader(client: Client, params: WatchReportParams): void {
  // A client from a copy of 2.0 lacks the method.
  wireOf(client).notify?.(JSON.stringify({ jsonrpc: '2.0', method: 'watch.report', params }));
}

/** @throws LockstepError (rejects) `unknown_method` if the member is older than 3.0. */
export function readersOf(
  client: Client,
  folder: string,
  options?: CallOptions,
): Promise<ReadersResult> {
  return wireOf(client).requests.call('cluster.readers', { folder }, options);
}

/** @throws LockstepError (rejects) `unknown_method` if the member is older than 3.0. */
export function clientsOf(client: Client, limit: number): Promise<ClientsResult> {
  return wireOf(client).requests.call('cluster.clients', { limit });
}
