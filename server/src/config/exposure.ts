/**
 * The rule for every port: if credentials protect the data, a port that gives access to it
 * authenticates its callers, stays on loopback, or is open on purpose.
 */
import { isLoopback } from './advertise-address.ts';
import { splitAddress } from './setting-kinds.ts';

export interface Port {
  /** The listen addresses, as host:port. */
  readonly addresses: readonly string[];
  readonly authenticates: boolean;
  /** True if a setting says that the port needs no credentials. */
  readonly isOnPurpose: boolean;
}

/** Returns true if the port breaks the rule as soon as credentials protect the data behind it. */
export function isOpenToAnyone({ addresses, authenticates, isOnPurpose }: Port): boolean {
  if (authenticates || isOnPurpose) return false;
  return addresses.some((address) => !isLoopback(splitAddress(address).host));
}
