import assert from 'node:assert/strict';
import type { Network } from '../network/network.ts';
import type { Server } from './server.ts';

/**
 * The servers of one store on this machine: members of Lockstep or of etcd, and gateways before
 * them.
 */
export class Deployment<Member extends Server = Server> {
  readonly members: readonly Member[];
  readonly gateways: readonly Server[];
  /** If set, clients and servers reach each other only through its proxies. */
  readonly network: Network | undefined;

  constructor(members: readonly Member[], gateways: readonly Server[] = [], network?: Network) {
    this.members = members;
    this.gateways = gateways;
    this.network = network;
  }

  /** The servers to which clients connect. */
  get fronts(): readonly Server[] {
    return this.gateways.length > 0 ? this.gateways : this.members;
  }

  /** host:port for clients, in the order of {@link fronts}. */
  get endpoints(): string[] {
    return this.fronts.map(({ address }) => this.network?.proxyOf(address) ?? address);
  }

  get #servers(): readonly Server[] {
    return [...this.gateways, ...this.members];
  }

  describe = (): string => this.#servers.map((server) => server.describe()).join('\n\n');

  member(at: number): Member {
    const member = this.members[at];
    assert(member !== undefined, `there is no member ${at}`);
    return member;
  }

  others(than: Server): Member[] {
    return this.members.filter((member) => member !== than);
  }

  /**
   * Starts the members and then the gateways, and waits until all are ready.
   * @param command the Node program that members of Lockstep run; by default that of their plans.
   */
  async start(command?: string): Promise<void> {
    await Promise.all(this.members.map((member) => member.run(command)));
    await Promise.all(this.gateways.map((gateway) => gateway.run()));
  }

  /** Resolves when all servers work after a fault. @throws Error if a server has exited. */
  async recovered(): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.ready()));
  }

  /** Kills all servers, and closes the proxies. */
  async kill(): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.kill()));
    this.network?.close();
  }
}
