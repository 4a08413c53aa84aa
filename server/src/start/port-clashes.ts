/** Finds addresses on which one process cannot listen together, without opening a port. */

import { lookup } from 'node:dns/promises';
import { isIPv4 } from 'node:net';
import { ConfigError, type MemberConfig, splitAddress } from '../config/config.ts';
import { asFlag } from '../config/settings.ts';

const settings = ['listen', 'alsoListen', 'peerListen', 'metricsListen'] as const;

/** @throws ConfigError (rejects) that names both settings of each clash. */
export async function refusePortClashes(
  config: Partial<Pick<MemberConfig, (typeof settings)[number]>>,
): Promise<void> {
  const listeners = settings.flatMap((key) =>
    [config[key] ?? []].flat().map((address) => ({ flag: asFlag(key), address })),
  );
  const problems: string[] = [];
  for (const [at, { flag, address }] of listeners.entries()) {
    for (const earlier of listeners.slice(0, at)) {
      if (!(await clash(earlier.address, address))) continue;
      problems.push(
        `${flag} needs its own port: ${address} overlaps with ${earlier.flag} ${earlier.address}`,
      );
    }
  }
  if (problems.length > 0) throw new ConfigError(problems);
}

async function clash(one: string, other: string): Promise<boolean> {
  const [left, right] = [splitAddress(one), splitAddress(other)];
  if (left.port !== right.port || left.port === 0) return false;
  const [leftIps, rightIps] = await Promise.all([ipsOf(left.host), ipsOf(right.host)]);
  return leftIps.some((a) => rightIps.some((b) => occupies(a, b) || occupies(b, a)));
}

/** Returns the name itself if it is unknown here, because the settings may be for another host. */
async function ipsOf(host: string): Promise<string[]> {
  const found = await lookup(host, { all: true }).catch(() => [{ address: host }]);
  return found.map(({ address }) => address);
}

/** Only Linux reserves the port on every address for a listener on all addresses. */
function occupies(listening: string, ip: string): boolean {
  if (listening === ip) return true;
  if (process.platform !== 'linux') return false;
  return listening === '::' || (listening === '0.0.0.0' && isIPv4(ip));
}
