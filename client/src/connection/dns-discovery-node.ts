/** Finds the endpoints of a cluster in the DNS, in the same SRV records as the clients of etcd. */
import dns, { type SrvRecord } from 'node:dns';
import { Resolver } from 'node:dns/promises';
import { systemClock } from '../base/clock.ts';
import { startTimeout } from '../base/timeout.ts';
import { invalid } from '../errors/errors.ts';
import type { ClientTls } from '../transport/transport.ts';
import type { ConnectionMachine } from './connection.ts';

const parts = /^srv:\/\/((?:[^\s.:/]+\.)*[^\s.:/]+)\.?(?:\/([^\s.:/]+))?$/;

/** Checks an endpoint such as `srv://example.com` or `srv://example.com/blue`. @throws InvalidError */
export function checkDomain(endpoint: string): void {
  if (parts.test(endpoint)) return;
  throw invalid(
    `the endpoint "${endpoint}" is not a valid SRV domain; use the form srv://example.com`,
  );
}

/** Gives a client the endpoints of a domain. */
export async function lookUpDomain(
  endpoint: string,
  tls: ClientTls | undefined,
  client: { readonly machine: ConnectionMachine; readonly connectTimeoutMs: number },
): Promise<void> {
  const found = await findEndpoints(endpoint, tls !== undefined, client.connectTimeoutMs);
  client.machine.setFound(found);
}

/**
 * Returns the endpoints in the records for TLS or, if there are none and TLS is not configured, in those without.
 * @throws Error if there are no valid records, or the DNS does not answer in time.
 */
async function findEndpoints(
  endpoint: string,
  isTls: boolean,
  timeoutMs: number,
): Promise<readonly string[]> {
  const [, domain = '', name] = parts.exec(endpoint) ?? [];
  const recordOf = (service: string): string =>
    `${service}${name === undefined ? '' : `-${name}`}._tcp.${domain}`;
  const resolver = new Resolver({ timeout: Math.ceil(timeoutMs / 4), tries: 2 });
  // A resolver starts with the servers of the system, also after `dns.setServers`, which replaces the function
  // `dns.getServers`, but not a named import of it.
  const servers = dns.getServers();
  if (servers.join() !== resolver.getServers().join()) resolver.setServers(servers);
  const timeout = startTimeout(systemClock, timeoutMs, () => resolver.cancel());
  const [secure, plain] = [recordOf('_etcd-client-ssl'), recordOf('_etcd-client')];
  try {
    const [withTls, without] = await Promise.all([
      read(resolver, secure),
      isTls ? [] : read(resolver, plain),
    ]);
    if (withTls.length > 0) return withTls.map((address) => `https://${address}`);
    if (without.length > 0) return without;
  } finally {
    timeout.cancel();
  }
  const records = isTls ? secure : `${plain} or ${secure}`;
  throw new Error(
    `no SRV record found for ${records}; create one for each member, with its hostname and client port`,
  );
}

/** Returns host:port of each record; none if the DNS answers that there is no record. */
async function read(resolver: Resolver, record: string): Promise<readonly string[]> {
  let found: readonly SrvRecord[];
  try {
    found = await resolver.resolveSrv(record);
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    if (['ENOTFOUND', 'ENODATA'].includes(code)) return [];
    const why = code === 'ECANCELLED' || code === 'ETIMEOUT' ? 'timed out' : 'failed';
    throw new Error(`the DNS lookup for ${record} ${why} (${code})`, { cause: error });
  }
  if (found.some(({ name, port }) => name === '' || name === '.' || port === 0)) {
    throw new Error(
      `an SRV record for ${record} is missing its hostname or port; fix or delete it`,
    );
  }
  return [...found]
    .sort((a, b) => a.priority - b.priority)
    .map(({ name, port }) => `${name.replace(/\.$/, '')}:${port}`);
}
