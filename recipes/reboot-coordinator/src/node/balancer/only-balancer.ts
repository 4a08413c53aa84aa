/** A host that runs the only HAProxy of a group takes the site down with it, whatever its own group is. */
import { lookup } from 'node:dns/promises';
import { isLoopback } from './connections.ts';
import type { HaproxyOptions } from './haproxy.ts';
import { hostOfPage, portOfPage } from './statistics-page.ts';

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

/**
 * Returns why a reboot would take other servers off the network.
 * @param groups the statistics pages of each group.
 */
export async function whyOnlyBalancer(
  groups: readonly (readonly string[])[],
  { read, addresses, resolve, isListening }: Network,
  signal: AbortSignal,
): Promise<string | undefined> {
  const isHere = (address: string): boolean => isLoopback(address) || addresses().includes(address);
  // By its address, because the page of another group may not answer this host.
  const runsHere = async (page: string): Promise<boolean> => {
    const name = hostOfPage(page);
    // With such a URL, each host has an HAProxy of its own.
    if (name === 'localhost' || isLoopback(name)) return false;
    const found = await resolve(name);
    if (found.length > 0) return found.every(isHere);
    // The name may belong to another network, or have been deleted by mistake.
    if (await isListening(portOfPage(page))) throw new Error(`cannot resolve ${name}`);
    return false;
  };
  for (const pages of groups) {
    const valid = pages.filter((page) => URL.canParse(page));
    const places = await Promise.allSettled(valid.map(runsHere));
    if (places.some((place) => place.status === 'fulfilled' && !place.value)) continue;
    const doubt = places.find((place) => place.status === 'rejected');
    if (doubt !== undefined)
      return `it needs a reboot, but cannot determine whether it runs the only HAProxy: ${(doubt.reason as Error).message}; ${advice}`;
    for (const page of valid) {
      const reading = await read(page, signal);
      // A page may refuse its own host. Without `stats show-legends`, any server may be another host.
      if (
        reading.kind === 'unreadable' ||
        reading.rows.some(({ address }) => address === undefined || !isHere(address.host))
      )
        return `it needs a reboot, which will take the site down because it runs the HAProxy at ${new URL(page).host}; ${advice}`;
    }
  }
  return undefined;
}
