/** Checks the listen addresses without binding their ports, which a running member may be using. */

import { lookup } from 'node:dns/promises';
import { createServer, isIPv4 } from 'node:net';
import { describeListenError } from '../api/connections/listeners.ts';
import { ConfigError, type MemberConfig, splitAddress } from '../config/config.ts';
import { asFlag } from '../config/settings.ts';
import { listenOnAll } from '../io/listen-on-all-addresses.ts';

const settings = ['listen', 'alsoListen', 'peerListen', 'metricsListen'] as const;

interface Listener {
  readonly flag: string;
  readonly address: string;
}

/**
 * Returns a warning for each address that this host lacks. The settings may be for another host.
 * @throws ConfigError (rejects) if two addresses overlap.
 */
export async function checkListenAddresses(
  config: Partial<Pick<MemberConfig, (typeof settings)[number]>>,
): Promise<string[]> {
  const listeners = settings.flatMap((key) =>
    [config[key] ?? []].flat().map((address) => ({ flag: asFlag(key), address })),
  );
  await refuseOverlaps(listeners);
  return (await Promise.all(listeners.map(checkHost))).flat();
}

async function checkHost({ flag, address }: Listener): Promise<string[]> {
  const server = createServer();
  try {
    const { others } = await listenOnAll(server, splitAddress(address).host, 0);
    for (const opened of [server, ...others]) opened.close();
    return [];
  } catch (error) {
    return [describeListenError(error as NodeJS.ErrnoException, address, flag)];
  }
}

async function refuseOverlaps(listeners: readonly Listener[]): Promise<void> {
  const problems: string[] = [];
  for (const [at, { flag, address }] of listeners.entries()) {
    for (const earlier of listeners.slice(0, at)) {
      if (!(await addressesOverlap(earlier.address, address))) continue;
      problems.push(
        `${flag} needs its own port: ${address} overlaps with ${earlier.flag} ${earlier.address}`,
      );
    }
  }
  if (problems.length > 0) throw new ConfigError(problems);
}

async function addressesOverlap(one: string, other: string): Promise<boolean> {
  const [left, right] = [splitAddress(one), splitAddress(other)];
  if (left.port !== right.port || left.port === 0) return false;
  const [leftIps, rightIps] = await Promise.all([ipsOf(left.host), ipsOf(right.host)]);
  return leftIps.some((a) => rightIps.some((b) => occupies(a, b) || occupies(b, a)));
}

/** Resolves a host name to its IP addresses, falling back to the name itself. */
async function ipsOf(host: string): Promise<string[]> {
  const found = await lookup(host, { all: true }).catch(() => [{ address: host }]);
  return found.map(({ address }) => address);
}

/**
 * Returns true if listening on `listening` also takes the port on `ip`. Wildcard addresses do so
 * only on Linux.
 */
function occupies(listening: string, ip: string): boolean {
  if (listening === ip) return true;
  if (process.platform !== 'linux') return false;
  return listening === '::' || (listening === '0.0.0.0' && isIPv4(ip));
}
