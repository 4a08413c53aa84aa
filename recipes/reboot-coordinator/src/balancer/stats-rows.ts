/** Finds and interprets this host's rows on a stats page. */
import type { Backend } from '../agent/host.ts';
import type { ServerRow } from './stats-page.ts';
import { isLoopback } from './tcp-connections.ts';

export interface HostIdentity {
  /** The name of the host in the fleet. */
  readonly name: string;
  /** The addresses of its network interfaces. */
  readonly addresses: readonly string[];
  readonly served: { readonly host: string; readonly port: number } | undefined;
}

/**
 * Returns the rows that match this host's addresses in any backend, because a reboot affects them
 * all. Falls back to matching by name, since HAProxy may reach the host through NAT or may not show
 * addresses.
 * @param from the stats page's address.
 */
export function ownRows(rows: readonly ServerRow[], from: string, own: HostIdentity): ServerRow[] {
  const isLocal = isLoopback(from) || own.addresses.includes(from);
  const byAddress = rows.filter(({ address }) => {
    if (address === undefined) return false;
    // A loopback address refers to the machine that runs HAProxy.
    if (isLoopback(address.host)) return isLocal && isServed(address, own);
    return own.addresses.includes(address.host);
  });
  if (byAddress.length > 0) return byAddress;
  const short = (name: string): string | undefined => name.toLowerCase().split('.')[0];
  const names = [own.name.toLowerCase(), short(own.name)];
  return rows.filter(
    ({ name }) => names.includes(name.toLowerCase()) || short(name) === own.name.toLowerCase(),
  );
}

function isServed(
  { host, port }: NonNullable<ServerRow['address']>,
  { served }: HostIdentity,
): boolean {
  if (served === undefined || served.port !== port) return false;
  const hosts = served.host === 'localhost' ? ['127.0.0.1', '::1'] : [served.host];
  return hosts.includes(host) || hosts.includes(`[${host}]`);
}

/**
 * `down`: the health check is failing. `held`: an operator, the configuration or a drain keeps the
 * server out of rotation.
 */
export type RowState = 'serving' | 'down' | 'held';

export function stateOfRow({ status, weight }: ServerRow): RowState {
  if (status.startsWith('DOWN')) return 'down';
  return /^(UP|no check)/.test(status) && weight > 0 ? 'serving' : 'held';
}

/**
 * Returns whether someone has set the server to `maint` or `drain`. HAProxy shows `DRAIN (agent)`
 * for any server with an agent check, whoever drained it, and our agent only reports weights.
 */
export function isHeldByOperator({ status }: ServerRow): boolean {
  return /^(MAINT|DRAIN)/.test(status);
}

/**
 * Returns how many hosts could take over for this one in a backend; undefined if it has no other
 * host.
 */
export function capacityOf(
  backend: string,
  rows: readonly ServerRow[],
  own: readonly ServerRow[],
): Omit<Backend, 'name'> | undefined {
  const mine = own.filter((row) => row.backend === backend);
  const others = rows.filter((row) => row.backend === backend && !mine.includes(row));
  if (others.length === 0) return undefined;
  const active = others.filter(({ isBackup }) => !isBackup);
  // Count backup servers only if this host is a backup itself or the only active one, because a
  // backup is often just an error page.
  const isAmongActive = active.length > 0 && mine.some(({ isBackup }) => !isBackup);
  // Exclude servers in a state such as `UP 2/3`, which still get requests but have failed their
  // last check.
  const serving = (isAmongActive ? active : others).filter(
    (row) => stateOfRow(row) === 'serving' && !/^UP \d/.test(row.status),
  );
  // Count hosts rather than rows, because a host may have a row for each of its ports.
  const spares = new Set(serving.map(({ address, name }) => address?.host ?? name)).size;
  return { spares, isUsed: mine.some((row) => stateOfRow(row) === 'serving') };
}

export function rowName({ backend, name }: ServerRow): string {
  return `${backend}/${name}`;
}

/**
 * Describes a server that is out of rotation, as in `web/web-1 in MAINT`. Omits details that change
 * with each check.
 */
export function rowText(row: ServerRow): string {
  const [word = ''] = row.status.split(/[ (]/);
  if (word === 'DOWN') return `${rowName(row)} DOWN${row.check === '' ? '' : ` (${row.check})`}`;
  return `${rowName(row)} ${word === 'UP' || word === 'no' ? 'with weight 0' : `in ${word}`}`;
}
