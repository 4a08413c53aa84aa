/** An operator's request to reboot the host, which lasts until the host has rebooted. */
import { compare, type KeyValue, op } from '@lockstep/client';
import { ifValid } from '../../policy/policy-error.ts';
import {
  holdsSlot,
  type RegisteredHost,
  type SlotHolder,
} from '../../policy/records/host-phases.ts';
import type { ManualReboot } from '../../policy/records/record-types.ts';
import { readManualReboot } from '../../policy/records/record-validators.ts';
import { recordText } from '../../store/fleet-feed.ts';
import type { StoreAccess } from '../context.ts';

/**
 * Parses an operator's reboot request. An unreadable one is treated as missing, which is safe
 * because no host gets a slot while it exists.
 */
export function parseManualReboot(kv: KeyValue | undefined): ManualReboot | undefined {
  return kv && ifValid(() => readManualReboot(recordText(kv)));
}

/** Returns an operator's request for this specific host, ignoring one for its whole group. */
export async function manualRebootOf(
  id: string,
  { store, until }: StoreAccess,
): Promise<ManualReboot | undefined> {
  const manualReboot = parseManualReboot(
    await store.client.get(store.keys.now(id), { signal: until }),
  );
  return manualReboot?.isForGroup === true ? undefined : manualReboot;
}

/**
 * Returns a reason not to reboot if the slot was granted only for an operator's request that no
 * longer exists.
 */
export async function whyRequestCanceled(
  { id, phase }: SlotHolder,
  { store, until }: StoreAccess,
): Promise<string | undefined> {
  if (phase.request.origin !== 'operator') return undefined;
  const manualReboot = await store.client.get(store.keys.now(id), { signal: until });
  return manualReboot === undefined ? 'the reboot request was canceled' : undefined;
}

/**
 * Deletes an operator's request that predates the current boot.
 * @param bootedAt when the host booted, if known.
 */
export async function clearFulfilledRequest(
  { id, phase, bootId }: RegisteredHost,
  bootedAt: number | undefined,
  { store: { client, keys }, until: signal }: StoreAccess,
): Promise<void> {
  const isBack = holdsSlot(phase) && phase.slot.bootId !== bootId;
  // Requests up to this time are fulfilled. After a reboot, it is never before the grant, because a
  // container may report the uptime of the underlying machine.
  const fulfilledAt = isBack ? Math.max(phase.slot.at, bootedAt ?? phase.since) : bootedAt;
  const kv = await client.get(keys.now(id), { signal });
  if (kv === undefined || (parseManualReboot(kv)?.at ?? Infinity) > (fulfilledAt ?? 0)) return;
  const isUnchanged = compare.modRevision(kv.key, '=', kv.modRevision);
  await client.txn({ compare: [isUnchanged], success: [op.delete(kv.key)] }, { signal });
}
