/** The TCP connections of a service, as Linux lists them in `/proc`. */

import { readdir, readFile, readlink } from 'node:fs/promises';
import { SocketAddress } from 'node:net';
import { endianness } from 'node:os';
import { join } from 'node:path';

export interface Connection {
  /** Unique among the connections that are currently open. */
  readonly id: string;
  /** The address of the client. */
  readonly from: string;
  readonly port: number;
}

interface TcpSocket extends Connection {
  readonly state: string;
}

const listening = '0A';
/** FIN_WAIT2, TIME_WAIT and CLOSE: the client has acknowledged everything that the service sent. */
const finishedStates = ['05', '06', '07'];

/**
 * Returns the open connections to these ports of this host.
 * @throws Error if they cannot be listed.
 */
export async function connectionsTo(
  ports: readonly number[],
  proc = '/proc',
): Promise<Connection[]> {
  const all = await socketsOf(join(proc, 'self')).catch((error: Error) => {
    throw new Error(`cannot list connections: ${error.message}`, { cause: error });
  });
  return openConnections(all.filter(({ port }) => ports.includes(port)));
}

/**
 * Returns whether a local socket is listening on the port.
 * @throws Error if the sockets cannot be listed.
 */
export async function isListening(port: number): Promise<boolean> {
  const all = await socketsOf('/proc/self');
  return all.some((socket) => socket.port === port && socket.state === listening);
}

/**
 * Returns the open connections from these balancers into containers, to which Docker passes
 * requests directly.
 */
export async function containerConnections(
  balancers: readonly string[],
  proc = '/proc',
): Promise<Connection[]> {
  // Ignore load balancers on loopback, because loopback connections inside a container come from
  // its own processes.
  const remote = balancers.filter((address) => !isLoopback(address));
  const containers = remote.length === 0 ? [] : await otherNamespaces(proc);
  // Ignore read errors, because a process may exit at any time.
  const lists = await Promise.all(containers.map((one) => socketsOf(one).catch(() => [])));
  return openConnections(lists.flatMap(inboundSockets).filter(({ from }) => remote.includes(from)));
}

export function isLoopback(address: string): boolean {
  return address.startsWith('127.') || address === '::1';
}

/** Converts an IPv4-mapped IPv6 address to plain IPv4. */
export function plainAddress(address: string): string {
  return address.replace(/^::ffff:(?=.*\.)/, '');
}

function openConnections(sockets: readonly TcpSocket[]): Connection[] {
  return sockets
    .filter(({ state }) => state !== listening && !finishedStates.includes(state))
    .map(({ id, from, port }) => ({ id, from, port }));
}

/**
 * Keeps only inbound connections, because a container may also be a client of the load balancer's
 * host.
 */
function inboundSockets(sockets: readonly TcpSocket[]): TcpSocket[] {
  const ports = new Set(sockets.filter(({ state }) => state === listening).map(({ port }) => port));
  return sockets.filter(({ port }) => ports.has(port));
}

/** Returns the `/proc` directory of one process from each of the other network namespaces. */
async function otherNamespaces(proc: string): Promise<string[]> {
  const networkOf = (name: string) => readlink(join(proc, name, 'ns/net')).catch(() => undefined);
  const ids = (await readdir(proc)).filter((name) => /^\d+$/.test(name));
  const found = new Map(
    await Promise.all(ids.map(async (id) => [await networkOf(id), id] as const)),
  );
  found.delete(undefined);
  found.delete(await networkOf('self'));
  return [...found.values()].map((id) => join(proc, id));
}

async function socketsOf(folder: string): Promise<TcpSocket[]> {
  const v4 = await readFile(join(folder, 'net/tcp'), 'latin1');
  // The kernel may have no IPv6.
  const v6 = await readFile(join(folder, 'net/tcp6'), 'latin1').catch(() => '');
  const rows = `${v4}\n${v6}`.matchAll(/^ *\d+: (\w+):(\w+) (\w+):(\w+) (\w\w) /gm);
  return Array.from(rows, ([, local, port = '', remote = '', remotePort, state = '']) => ({
    id: `${local}:${port} ${remote}:${remotePort}`,
    port: Number.parseInt(port, 16),
    state,
    get from() {
      return decodeAddress(remote);
    },
  }));
}

/**
 * Decodes an IP address from `/proc/net/tcp` or `tcp6`, which print it as 32-bit words in host byte
 * order.
 */
function decodeAddress(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  if (bytes.length === 4) return bytes.join('.');
  const groups = bytes.toString('hex').replace(/(.{4})(?!$)/g, '$1:');
  return plainAddress(new SocketAddress({ address: groups, family: 'ipv6' }).address);
}
