import type { LeaseId } from '@lockstep/client/protocol';
import { putMessage } from '../../core/messages/requests.ts';
import type { Store } from '../../store.ts';
import { hasCode, isDenied } from '../errors.ts';
import { receiptPrefix } from './hide-receipts.ts';

/**
 * Tests whether a lease exists and the user may use it, with an `ignoreValue` put of a missing key.
 * That always fails, but etcd checks the lease first.
 */
export async function probeLease(
  etcd: Pick<Store, 'run'>,
  lease: LeaseId,
): Promise<'usable' | 'denied' | 'missing'> {
  try {
    await etcd.run('kv.put', putMessage.of({ key: receiptPrefix, lease, ignoreValue: true }));
  } catch (error) {
    if (isDenied(error)) return 'denied';
    if (hasCode(error, 'lease_not_found')) return 'missing';
    if (!hasCode(error, 'key_not_found')) throw error;
  }
  return 'usable';
}
