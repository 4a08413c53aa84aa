import type { UsageResult } from '../../protocol/index.ts';
import { operatorCalls } from '../admin/admin-calls.ts';
import type { CallOptions } from '../calls/call.ts';
import type { Client } from '../core/client.ts';

/**
 * Reads how much memory the folders under a prefix take.
 * @throws LockstepError `unsupported` if the store is etcd; `unknown_method` before 3.0.
 */
export function readUsage(
  client: Client,
  prefix: string,
  options: CallOptions,
): Promise<UsageResult> {
  return operatorCalls(client)('maintenance.usage', { under: prefix }, options);
}
