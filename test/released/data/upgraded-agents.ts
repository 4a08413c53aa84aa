import { Client } from '@lockstep/client';
import { type Release, releasesSince } from '../releases.ts';

/** Returns whether the agents of a release name no session, so that their hosts never count as healthy. */
export function hasOldAgents(release: Release): boolean {
  return !releasesSince('1.0.0').includes(release);
}

/**
 * The stored agents are still connected, because their leases last for a month. This rewrites the session records of
 * old agents as if each had been upgraded and had repeated its checks, so that the rest of the fleet's data has its effect.
 */
export async function upgradeAgents(endpoints: string, release: Release): Promise<void> {
  if (!hasOldAgents(release)) return;
  await using client = new Client({ endpoints });
  const newSessions = new Map<string, string | undefined>();
  for (const { key, value, lease } of (await client.range({ prefix: 'reboot/alive/' })).kvs) {
    const alive = JSON.parse(value);
    if (alive.session === undefined) newSessions.set(key.replace('/alive/', '/hosts/'), lease);
    await client.put(key, JSON.stringify({ session: lease, ...alive }), {
      lease,
    });
  }
  if (newSessions.size === 0) return;
  // Rewrite every host in order, because the revision of its record may be its place in the queue.
  const { kvs } = await client.range({ prefix: 'reboot/hosts/' });
  for (const { key, value } of kvs.toSorted((a, b) => a.modRevision - b.modRevision))
    await client.put(key, JSON.stringify({ provenIn: newSessions.get(key), ...JSON.parse(value) }));
}
