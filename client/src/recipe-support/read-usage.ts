import type { UsageResult } from '../../protocol/index.ts';
import { operatorCalls } from '../admin/admin-calls.ts';
import type { Client } from '../core/client.ts';

/**
 * Reads how much memory the folders under a prefix take.
 * @throws LockstepError `unsupported` if the store is etcd, or the member is older than 3.0.
 */
export function readUsage(client: Client, prefix: string): Promise<UsageResult> {
  return operatorCalls(client)('maintenance.usage', { under: prefix }, {});
}
