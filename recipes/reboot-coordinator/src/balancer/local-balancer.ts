/**
 * Detects whether this host runs a load balancer itself. Rebooting a group's only working HAProxy
 * takes the site down, whichever group its host is in.
 */

import { lookup } from 'node:dns/promises';
import type { Backend } from '../agent/host.ts';
import { balancerSetName } from '../policy/rules/balancer-turns.ts';
import type { HaproxyOptions } from './haproxy.ts';
import { hostOfPage, portOfPage } from './stats-page.ts';
import { isLoopback } from './tcp-connections.ts';

const advice = 'at a convenient time, run: lockstep reboot now HOST';

export interface Network extends Pick<HaproxyOptions, 'read'> {
  /** Returns the addresses of this host. */
  readonly addresses: () => readonly string[];
  /** Returns the addresses of a name; none if it is unknown. Rejects if the resolver fails. */
  readonly resolve: (name: string) => Promise<readonly string[]>;
  readonly isListening: (port: number) => Promise<boolean>;
}

export async function resolveName(name: string): Promise<string[]> {
  const found = await lookup(name, { all: true }).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOTFOUND') return [];
    throw error;
  });
  return found.map(({ address }) => address);
}

function isOwnAddress(address: string, { addresses }: Network): boolean {
  return isLoopback(address) || addresses().includes(address);
}

/**
 * Returns whether this host runs the HAProxy behind a stats page. Compares addresses, because it
 * may not be able to read another group's page.
 */
async function runsHere(page: string, network: Network): Promise<boolean> {
  const name = hostOfPage(page);
  // A loopback URL means that each host runs its own HAProxy.
  if (name === 'localhost' || isLoopback(name)) return false;
  const found = await network.resolve(name);
  if (found.length > 0) return found.every((address) => isOwnAddress(address, network));
  // An unknown name may belong to another network, or be ours and deleted by mistake. If the port
  // is open here, we can't tell which.
  if (await network.isListening(portOfPage(page))) throw new Error(`cannot resolve ${name}`);
  return false;
}

/** Treats the load balancers of each group like a backend, if this host runs any of them. */
export async function otherBalancers(
  groups: readonly (readonly string[])[],
  network: Network,
  signal: AbortSignal,
): Promise<Backend[]> {
  const listens = (page: string): Promise<boolean> =>
    network.isListening(portOfPage(page)).catch(() => true);
  const found = new Map<string, Backend>();
  for (const all of groups) {
    const pages = all.filter((page) => URL.canParse(page));
    const name = balancerSetName(pages);
    if (found.has(name)) continue;
    const isHere = await Promise.all(
      pages.map((page) => runsHere(page, network).catch(() => listens(page))),
    );
    if (!isHere.includes(true)) continue;
    // The only load balancer has no spare to wait for, but still takes turns with its servers.
    if (!isHere.includes(false)) {
      found.set(name, { name, spares: 0, isUsed: false });
      continue;
    }
    // Find out which load balancers work. For a local one, an open port is enough, because a stats
    // page may deny access to its own host.
    const works = await Promise.all(
      pages.map(
        async (page, at) =>
          (await network.read(page, signal)).kind === 'read' || (isHere[at] && listens(page)),
      ),
    );
    const worksAt = (place: boolean): boolean => isHere.some((is, at) => is === place && works[at]);
    // Count at most one spare, because two other stats pages may be on the same host. The load
    // balancers therefore reboot one at a time.
    found.set(name, { name, spares: worksAt(false) ? 1 : 0, isUsed: worksAt(true) });
  }
  return [...found.values()];
}

/**
 * Returns why a reboot would cut off traffic to other servers.
 * @param groups each group's stats pages.
 */
export async function whyOnlyBalancer(
  groups: readonly (readonly string[])[],
  network: Network,
  signal: AbortSignal,
): Promise<string | undefined> {
  for (const pages of groups) {
    const valid = pages.filter((page) => URL.canParse(page));
    const results = await Promise.allSettled(valid.map((page) => runsHere(page, network)));
    if (results.some((place) => place.status === 'fulfilled' && !place.value)) continue;
    const unresolved = results.find((place) => place.status === 'rejected');
    if (unresolved !== undefined)
      return `it needs a reboot, but cannot determine whether it runs the only HAProxy: ${(unresolved.reason as Error).message}; ${advice}`;
    for (const page of valid) {
      const reading = await network.read(page, signal);
      // Assume that HAProxy serves other hosts unless its stats page shows otherwise. The page may
      // deny access to its own host, or lack addresses without `stats show-legends`.
      if (
        reading.kind === 'unreadable' ||
        reading.rows.some(
          ({ address }) => address === undefined || !isOwnAddress(address.host, network),
        )
      )
        return `it needs a reboot, which will take the site down because it runs the HAProxy at ${new URL(page).host}; ${advice}`;
    }
  }
  return undefined;
}
