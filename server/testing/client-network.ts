import type { Dial } from '@lockstep/client';
import { ClientConnection } from './client-connection.ts';
import type { SimApi } from './sim-api.ts';
import type { SimTime } from './sim-time.ts';

/** How clients are disconnected: `silent` drops all packets, and `refused` refuses connections. */
export type CutKind = 'silent' | 'refused';

interface Host {
  /** Undefined while no process is listening. */
  api: SimApi | undefined;
  cut: CutKind | undefined;
  readonly connections: Set<ClientConnection>;
  /** Pending connection attempts, which are retried when the host stops dropping packets. */
  readonly attempts: Set<() => void>;
}

/** The simulated network between clients and members. */
export class ClientNetwork {
  readonly #time: SimTime;
  readonly #delayMs: number;
  readonly #hosts = new Map<string, Host>();

  constructor(time: SimTime, delayMs: number, addresses: readonly string[]) {
    this.#time = time;
    this.#delayMs = delayMs;
    for (const address of addresses) this.add(address);
  }

  add(address: string): void {
    if (this.#hosts.has(address)) return;
    this.#hosts.set(address, {
      api: undefined,
      cut: undefined,
      connections: new Set(),
      attempts: new Set(),
    });
  }

  /** Connects to the member at the URL. This is the `dial` option of a client. */
  readonly dial: Dial = (url, handler) => {
    const host = this.#hosts.get(new URL(url).host);
    const connection = new ClientConnection(this.#time, {
      handler,
      delayMs: this.#delayMs,
      isBlocked: () => host?.cut === 'silent',
      ended: (ended) => host?.connections.delete(ended),
    });
    host?.connections.add(connection);
    this.#time.after(this.#delayMs, () => this.#connect(host, connection));
    return connection;
  };

  /** Starts to accept connections for the process at `address`. */
  listen(address: string, api: SimApi): void {
    const host = this.#hosts.get(address);
    if (host !== undefined) host.api = api;
  }

  /** Refuses new connections to `address`; existing connections stay open. */
  close(address: string): void {
    const host = this.#hosts.get(address);
    if (host !== undefined) host.api = undefined;
  }

  /** Breaks all connections to `address` and refuses new ones. */
  unplug(address: string): void {
    const host = this.#hosts.get(address);
    if (host === undefined) return;
    host.api = undefined;
    this.#breakAll(host);
  }

  cut(address: string, kind: CutKind): void {
    const host = this.#hosts.get(address);
    if (host === undefined) return;
    host.cut = kind;
    if (kind === 'silent') return;
    this.#breakAll(host);
    this.#retry(host);
  }

  /** Reconnects clients to `address`, and delivers the delayed items. */
  restore(address: string): void {
    const host = this.#hosts.get(address);
    if (host === undefined) return;
    host.cut = undefined;
    for (const connection of [...host.connections]) connection.flush();
    this.#retry(host);
  }

  #breakAll(host: Host): void {
    for (const connection of [...host.connections]) connection.break('connection reset');
  }

  #retry(host: Host): void {
    const attempts = [...host.attempts];
    host.attempts.clear();
    for (const attempt of attempts) attempt();
  }

  #connect(host: Host | undefined, connection: ClientConnection): void {
    if (!connection.isWanted) {
      connection.end();
      return;
    }
    if (host?.cut === 'silent') {
      host.attempts.add(() => this.#connect(host, connection));
      return;
    }
    const api = host?.api;
    if (api === undefined || host?.cut === 'refused') {
      connection.break('connection refused');
      return;
    }
    api.options.clock.run(() => {
      if (connection.isWanted) api.accept(connection);
      else connection.end();
    });
  }
}
