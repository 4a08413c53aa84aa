/**
 * Lets the renewal thread connect without the DNS. Lookups run on libuv's thread pool, which the
 * whole process shares, so they may never finish while a task keeps the pool busy.
 */
import { type LookupAddress, lookup } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';
import { systemClock } from '../base/clock.ts';
import type { ResolvedHost } from './transport.ts';

/**
 * An answer from the DNS wins if it comes this soon, because a restarted member may have a new
 * address. Even with the shortest TTL, that leaves time for a renewal.
 */
const headStartMs = 750;

const addresses = new Map<string, string>();
/** At most one lookup for each host, so that retries don't pile up in a busy pool. */
const pending = new Map<string, Promise<LookupAddress[] | undefined>>();

/** Applies to the connections that the calling thread opens from now on. */
export function rememberAddress({ host, address }: ResolvedHost): void {
  addresses.set(host, address);
}

/** Returns the `lookup` option for a connection to this host, if its address is known. */
export function lookupOptionFor(host: string): { readonly lookup: LookupFunction } | undefined {
  const address = addresses.get(host);
  if (address === undefined) return undefined;
  const known = { address, family: isIP(address) };
  return {
    lookup(_, { all }, done) {
      const slow = Promise.withResolvers<undefined>();
      const cancel = systemClock.after(headStartMs, () => slow.resolve(undefined));
      void Promise.race([resolve(host), slow.promise]).then((found = [known]) => {
        cancel();
        const [first = known] = found;
        if (all) done(null, found);
        else done(null, first.address, first.family);
      });
    },
  };
}

/** Resolves with undefined if the lookup fails. A late answer still serves the next connection. */
function resolve(host: string): Promise<LookupAddress[] | undefined> {
  const answer =
    pending.get(host) ??
    new Promise<LookupAddress[] | undefined>((settle) =>
      lookup(host, { all: true }, (error, found) => {
        const [first] = error ? [] : found;
        const hasMoved = first && !found.some(({ address }) => address === addresses.get(host));
        if (hasMoved) addresses.set(host, first.address);
        settle(error ? undefined : found);
      }),
    ).finally(() => pending.delete(host));
  pending.set(host, answer);
  return answer;
}
