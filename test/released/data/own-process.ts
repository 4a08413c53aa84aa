import { TcpProxy } from '../../support/network/tcp-proxy.ts';
import { released } from './latest.ts';

/** A client of the latest release. `crash` cuts its connection, so that its leases remain as after a crash. */
export interface OwnProcess {
  readonly client: InstanceType<typeof released.client.Client>;
  crash(): void;
  /** Undoes `crash`, as when a network partition heals. */
  reconnect(): void;
}

/** In seconds. No stored lease expires during a test. */
export const longTtl = 30 * 24 * 3600;

export class OwnProcesses {
  readonly address: string;
  readonly #all: OwnProcess[] = [];

  constructor(address: string) {
    this.address = address;
  }

  async start(): Promise<OwnProcess> {
    const proxy = await TcpProxy.start(this.address);
    const client = new released.client.Client({ endpoints: proxy.address, learnEndpoints: false });
    const own = { client, crash: () => proxy.silence(), reconnect: () => proxy.restore() };
    this.#all.push(own);
    return own;
  }

  async session() {
    const { client, crash } = await this.start();
    const session = await released.client.Session.open(client, { ttl: longTtl });
    return { client, session, crash };
  }

  crashAll(): void {
    for (const { crash } of this.#all) crash();
  }
}
