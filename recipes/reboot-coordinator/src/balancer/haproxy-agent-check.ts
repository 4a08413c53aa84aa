/**
 * Responds to HAProxy's `agent-check` with a weight, because `drain` and `ready` would overwrite a
 * state set by an operator. HAProxy keeps the last weight if it gets no response, so a dead agent
 * doesn't take its host out of service.
 */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { plainAddress } from './tcp-connections.ts';

export interface AgentCheckOptions {
  /** The address to listen on. Defaults to all interfaces. */
  readonly host?: string | undefined;
  readonly port: number;
  /** Whether to report the host as drained initially. */
  readonly isDrained?: boolean | undefined;
  /** Called with a load balancer's address when it starts probing. */
  readonly onBalancer?: ((address: string) => void) | undefined;
  /** Returns the current time in milliseconds. Defaults to a monotonic clock. */
  readonly now?: (() => number) | undefined;
}

export const agentCheckPort = 2382;
/**
 * A load balancer is forgotten after this long without a probe. HAProxy probes every two seconds by
 * default.
 */
export const probedWithinMs = 30_000;
const addressesMax = 1_000;
const socketsMax = 1_000;
const closeMsMax = 5_000;

interface ProbeSource {
  readonly probedAt: number;
  /** The local address at which its probes arrive. */
  readonly at: string;
  /** Whether this source has probed more than once. A single connection may just be a port scan. */
  readonly hasRepeated: boolean;
  /** Whether this source has probed since the host was last drained or undrained. */
  readonly isInformed: boolean;
}

export class AgentCheck {
  readonly #options: AgentCheckOptions;
  readonly #now: () => number;
  readonly #probeSources = new Map<string, ProbeSource>();
  #isDrained: boolean;

  constructor(options: AgentCheckOptions) {
    this.#options = options;
    this.#now = options.now ?? (() => performance.now());
    this.#isDrained = options.isDrained ?? false;
  }

  /**
   * Responds to agent checks until the signal aborts.
   * @returns the port.
   * @throws Error if it cannot listen on the address.
   */
  async listen(signal: AbortSignal): Promise<number> {
    const { host, port } = this.#options;
    const server = createServer((socket) => this.#answer(socket));
    server.maxConnections = socketsMax;
    await once(server.listen({ host, port, signal }), 'listening');
    // Ignore errors in accepting a connection, because the load balancer will retry.
    server.on('error', () => {});
    // The address of a TCP server is always an AddressInfo.
    return (server.address() as AddressInfo).port;
  }

  /** Sets the state reported to load balancers. */
  setDrained(isDrained: boolean): void {
    if (isDrained === this.#isDrained) return;
    this.#isDrained = isDrained;
    for (const [address, source] of this.#probeSources)
      this.#probeSources.set(address, { ...source, isInformed: false });
  }

  /** The addresses of the load balancers that have probed recently. */
  get balancers(): string[] {
    return this.#recentSources().map(([address]) => address);
  }

  /** The local addresses at which recent probes have arrived. */
  get ownAddresses(): string[] {
    return [...new Set(this.#recentSources().map(([, { at }]) => at))];
  }

  /** The addresses of the load balancers that have received the current state. */
  get informed(): string[] {
    return this.#recentSources().flatMap(([address, { isInformed }]) =>
      isInformed ? [address] : [],
    );
  }

  #recentSources(): [string, ProbeSource][] {
    this.#forgetSilent();
    return [...this.#probeSources].filter(([, { hasRepeated }]) => hasRepeated);
  }

  #forgetSilent(): void {
    const before = this.#now() - probedWithinMs;
    for (const [address, { probedAt }] of this.#probeSources)
      if (probedAt < before) this.#probeSources.delete(address);
  }

  #answer(socket: Socket): void {
    // Ignore errors and input: HAProxy may send a line before the response, and resets the
    // connection after it.
    socket.on('error', () => {});
    const closing = setTimeout(() => socket.destroy(), closeMsMax).unref();
    socket.on('close', () => clearTimeout(closing));
    const [address, at] = [socket.remoteAddress, socket.localAddress].map(
      (one) => one && plainAddress(one),
    );
    socket
      .unref()
      .resume()
      .end(this.#isDrained ? '0%\n' : '100%\n');
    if (address === undefined || at === undefined) return;
    this.#forgetSilent();
    const was = this.#probeSources.get(address);
    if (was === undefined && this.#probeSources.size >= addressesMax) return;
    const hasRepeated = was !== undefined;
    this.#probeSources.set(address, { probedAt: this.#now(), at, hasRepeated, isInformed: true });
    if (was?.hasRepeated === false) this.#options.onBalancer?.(address);
  }
}
