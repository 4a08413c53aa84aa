import { markKeyOf } from '@lockstep/client/internal';
import type { Lock } from '@lockstep/locks';

/** Tells monitors that a leader's work has failed. Call it before resigning, which ends the mark. */
export function markFailure(term: Lock): void {
  const { client, leaseId: lease } = term.session;
  if (term.remainingMs() <= 0 || !client.isConnected) return;
  // The caller reports the failure itself, so a missing mark costs only the alert.
  client.put(markKeyOf('failed', term.key), '', { lease }).catch(() => {});
}
