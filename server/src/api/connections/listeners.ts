import type { Server } from 'node:http';
import type { Server as Listener } from 'node:net';
import { type Address, formatAddress, parseAddress } from '@lockstep/client/internal/base';
import { forwardingListener, listenOnAll } from '../../io/listen-on-all-addresses.ts';

/**
 * Parses host:port.
 * @throws Error, with an example of a valid address, if it is malformed.
 */
export function requireAddress(text: string): Address {
  const address = parseAddress(text);
  if (address !== undefined) return address;
  throw new Error(
    `${JSON.stringify(text)} is not a valid address; use host:port, for example 127.0.0.1:2379 or [::1]:2379`,
  );
}

/**
 * Lets one HTTP server listen on several addresses. The server binds the first, and extra listeners
 * forward their connections to it.
 */
export class Listeners {
  readonly #server: Server;
  readonly #others: Listener[] = [];

  constructor(server: Server) {
    this.#server = server;
  }

  /**
   * Binds the server's own address.
   * @returns the bound address, host:port.
   * @throws Error if the address is malformed, in use or not local.
   */
  open(address: string): Promise<string> {
    return this.#bind(this.#server, address, '--listen');
  }

  /** Like {@link open}, but binds an additional address (`--also-listen`). */
  openOther(address: string): Promise<string> {
    const other = forwardingListener(this.#server);
    this.#others.push(other);
    return this.#bind(other, address, '--also-listen');
  }

  async #bind(server: Listener, address: string, flag: string): Promise<string> {
    const { bound, others } = await bind(server, address, flag);
    this.#others.push(...others);
    return bound;
  }

  /** Stops listening. Resolves when all connections are closed. */
  async close(): Promise<void> {
    const closed = (one: Server | Listener) =>
      new Promise<void>((resolve) => one.close(() => resolve()));
    await Promise.all([this.#server, ...this.#others].map(closed));
  }
}

interface BindResult {
  /** The bound address, host:port. */
  readonly bound: string;
  /**
   * Listeners for the other IP addresses that the host name resolves to. Close them with the
   * server.
   */
  readonly others: readonly Listener[];
}

/**
 * @param address host:port.
 * @param flag the command-line flag to name in error messages.
 * @throws Error if the address is malformed, in use or not local.
 */
export async function bind(server: Listener, address: string, flag: string): Promise<BindResult> {
  const { host, port } = requireAddress(address);
  try {
    const { bound, others } = await listenOnAll(server, host, port);
    return { bound: formatAddress({ host, port: bound.port }), others };
  } catch (error) {
    const failure = error as NodeJS.ErrnoException;
    throw new Error(describeListenError(failure, formatAddress({ host, port }), flag), {
      cause: error,
    });
  }
}

/** Returns true if the error concerns the host, so that no other port would work either. */
export function isHostError({ code = '' }: NodeJS.ErrnoException): boolean {
  return ['ENOTFOUND', 'EAI_AGAIN', 'EADDRNOTAVAIL'].includes(code);
}

/** Returns why a port could not be opened, and what to do. */
export function describeListenError(
  error: NodeJS.ErrnoException,
  address: string,
  flag: string,
): string {
  const other = `choose another address with ${flag}`;
  switch (error.code) {
    case 'EADDRINUSE':
      return `${address} is already in use; stop the process that is listening on it, or ${other}`;
    case 'EACCES':
      return `permission to listen on ${address} was denied; ${other}`;
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return `cannot resolve the host name in ${address}; ${other}`;
    case 'EADDRNOTAVAIL':
      return `${address} is not a local address on this machine; ${other}`;
    default:
      return `cannot listen on ${address}: ${error.message}; ${other}`;
  }
}
