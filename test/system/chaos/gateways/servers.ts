import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Auth, Client } from '@lockstep/client';
import { EtcdClient } from '../../../../server/src/etcd/client/etcd-client.ts';
import { KV } from '../../../../server/src/etcd/gen/rpc_pb.ts';
import { type EtcdProcess, progressIntervalFlag } from '../../../support/etcd/etcd-process.ts';
import { planGateways } from '../../../support/gateways/gateways.ts';
import { Deployment } from '../../../support/processes/deployment.ts';
import { temporaryDirectory } from '../../../support/processes/processes.ts';

/** All keys of the clients begin with this prefix, which their user may read and write. */
export const prefix = 'chaos/';
/** The gateways keep their records of writes below it. */
const recordsPrefix = Uint8Array.from([0xff, ...Buffer.from('lockstep/')]);
export const root = { name: 'root', password: 'secret' };
/** Of the gateways, and of the members of etcd. */
const serverCount = 3;
/** Concurrent writes of {@link GatewayServers.writeUntil}. */
const concurrentWrites = 50;

const flags = [
  // The default of etcd. A shorter interval would hide missing progress requests of the gateways.
  ...[progressIntervalFlag, '10m'],
  // With the default, etcd is busy for seconds when all clients log in again after the restore.
  ...['--bcrypt-cost', '4'],
];

/** Three gateways before an etcd of three members, which requires a login. */
export class GatewayServers extends Deployment<EtcdProcess> {
  readonly #directory = temporaryDirectory();
  /** A file with the present name and password of the clients' user. */
  readonly authFile = join(this.#directory, 'auth.json');

  static async start(): Promise<GatewayServers> {
    const { members, gateways } = await planGateways({
      members: serverCount,
      gateways: serverCount,
      flags,
    });
    const servers = new GatewayServers(members, gateways);
    await servers.start();
    await servers.#addUsers();
    return servers;
  }

  async #addUsers(): Promise<void> {
    await using client = new Client({ endpoints: this.endpoints, learnEndpoints: false });
    const auth = new Auth(client);
    const app = { name: 'app', password: 'first' };
    for (const { name, password } of [root, app]) {
      await auth.addUser(name, password);
      await auth.addRole(name);
      await auth.grantRole(name, name);
    }
    for (const own of [prefix, recordsPrefix]) {
      await auth.grantPermission('app', 'readwrite', { prefix: own });
    }
    await auth.enable();
    writeFileSync(this.authFile, JSON.stringify(app));
  }

  /** Changes the password of the clients' user, and the file some time later. */
  async changePassword(password: string, laterMs: number): Promise<void> {
    await using client = new Client({
      endpoints: this.endpoints,
      learnEndpoints: false,
      auth: root,
      callTimeoutMs: 30_000,
    });
    await new Auth(client).changePassword('app', password);
    await sleep(laterMs);
    writeFileSync(this.authFile, JSON.stringify({ name: 'app', password }));
  }

  /** Returns the revision of etcd, without a gateway. */
  async revision(): Promise<number> {
    const client = this.#direct();
    try {
      const { header } = await client.call(KV.method.range, { key: Buffer.from('\0') });
      return Number(header?.revision ?? 0);
    } finally {
      client.close();
    }
  }

  /** Saves a snapshot of etcd. Returns its revision. */
  saveSnapshot(): Promise<number> {
    return this.member(0).save(this.#snapshot, root);
  }

  /**
   * Stops all members of etcd, and starts them at the same addresses with the data of the snapshot.
   *
   * @param overtake the gateways reach the members only when these have a higher revision than
   * before.
   */
  async restore(overtake: boolean): Promise<void> {
    const before = await this.revision();
    if (overtake) for (const gateway of this.gateways) gateway.pause();
    await Promise.all(this.members.map((member) => member.kill()));
    await Promise.all(this.members.map((member) => member.restore(this.#snapshot)));
    await Promise.all(this.members.map((member) => member.run()));
    if (!overtake) return;
    await this.#writeUntil(before + 1);
    for (const gateway of this.gateways) gateway.resume();
  }

  get #snapshot(): string {
    return join(this.#directory, 'snapshot.db');
  }

  /** Writes keys directly to etcd until it has a revision. */
  async #writeUntil(revision: number): Promise<void> {
    const client = this.#direct();
    let reached = 0;
    const write = async (at: number): Promise<void> => {
      const key = Buffer.from(`${prefix}keys/0/direct-${at}`);
      while (reached < revision) {
        const { header } = await client.call(KV.method.put, {
          key,
          value: Buffer.from(`direct ${at} after ${reached}`),
        });
        reached = Math.max(reached, Number(header?.revision ?? 0));
      }
    };
    try {
      await Promise.all(Array.from({ length: concurrentWrites }, (_, at) => write(at)));
    } finally {
      client.close();
    }
  }

  #direct(): EtcdClient {
    const endpoints = this.members.map(({ address }) => address);
    return new EtcdClient({ endpoints, user: root, callTimeoutMs: 10_000 });
  }
}
