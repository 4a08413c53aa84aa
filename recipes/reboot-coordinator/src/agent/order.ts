/** An operator's order to reboot the host. It lasts until a boot has fulfilled it. */
import { compare, type KeyValue, op } from '@lockstep/client';
import { ifValid } from '../policy/fault.ts';
import { type Holder, isHolding, type RegisteredHost } from '../policy/records/phases.ts';
import type { Order } from '../policy/records/records.ts';
import { readOrder } from '../policy/records/stored-records.ts';
import { recordText } from '../store/fleet-feed.ts';
import type { StoreAccess } from './context.ts';

/** An order that cannot be read is none. No host gets a slot while it exists. */
export function orderIn(kv: KeyValue | undefined): Order | undefined {
  return kv && ifValid(() => readOrder(recordText(kv)));
}

/** Returns the order for this very host, but not one for its whole group. */
export async function orderOf(
  id: string,
  { store, until }: StoreAccess,
): Promise<Order | undefined> {
  const order = orderIn(await store.client.get(store.keys.now(id), { signal: until }));
  return order?.isForGroup === true ? undefined : order;
}

/** Returns why a host that has got its slot only by an order may no longer reboot. */
export async function whyNotOrdered(
  { id, phase }: Holder,
  { store, until }: StoreAccess,
): Promise<string | undefined> {
  if (phase.request.origin !== 'order') return undefined;
  const order = await store.client.get(store.keys.now(id), { signal: until });
  return order === undefined ? 'the reboot request was canceled' : undefined;
}

/**
 * Deletes an order that was given before the running boot.
 * @param bootedAt when the boot began, if the host knows it.
 */
export async function endFulfilledOrder(
  { id, phase, bootId }: RegisteredHost,
  bootedAt: number | undefined,
  { store: { client, keys }, until: signal }: StoreAccess,
): Promise<void> {
  const isBack = isHolding(phase) && phase.slot.bootId !== bootId;
  // The uptime of a container may be that of the machine below it.
  const fulfilledAt = isBack ? Math.max(phase.slot.at, bootedAt ?? phase.since) : bootedAt;
  const kv = await client.get(keys.now(id), { signal });
  if (kv === undefined || (orderIn(kv)?.at ?? Infinity) > (fulfilledAt ?? 0)) return;
  const isUnchanged = compare.modRevision(kv.key, '=', kv.modRevision);
  await client.txn({ compare: [isUnchanged], success: [op.delete(kv.key)] }, { signal });
}
