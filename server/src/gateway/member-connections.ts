import { messageOf } from '@lockstep/client/internal/base';
import {
  type MemberHealth,
  type MemberId,
  type MemberInfo,
  TableError,
} from '@lockstep/client/protocol';
import type { ClientPorts, EtcdTls } from '../etcd/client/dialing.ts';
import { EtcdClient } from '../etcd/client/etcd-client.ts';
import { Cluster, Maintenance, type Member } from '../etcd/gen/rpc_pb.ts';
import type { UpstreamUser } from '../service/caller.ts';
import type { UpstreamCalls } from './calls.ts';
import { tableErrorOf } from './errors.ts';
import { tokenOf } from './tokens.ts';

const callTimeoutMs = 2_000;
/** The leader transfers its leadership within an election timeout, or refuses. */
const transferMsMax = 10_000;

/** Connects to each member of the cluster, which the clients of a gateway cannot reach. */
export class MemberConnections {
  readonly #calls: UpstreamCalls;
  readonly #tls: EtcdTls | undefined;
  readonly #ports: ClientPorts;
  readonly #clients = new Map<string, EtcdClient>();
  #health: ReadonlyMap<MemberId, MemberHealth> = new Map();

  constructor(calls: UpstreamCalls, tls: EtcdTls | undefined, ports: ClientPorts = {}) {
    this.#ports = ports;
    this.#calls = calls;
    this.#tls = tls;
  }

  /** The results of the latest {@link check}. */
  get health(): ReadonlyMap<MemberId, MemberHealth> {
    return this.#health;
  }

  /**
   * @param user any user, because some versions of etcd do not return the members without one.
   * @throws TableError (rejects) if the cluster does not return its members.
   */
  async check(user: UpstreamUser | undefined): Promise<void> {
    const { members } = await this.#calls.call(Cluster.method.memberList, {}, user);
    const found = await Promise.all(
      members.map(async (member) => [member.ID, await this.#healthOf(member)] as const),
    );
    this.#health = new Map(found);
    const urls = new Set(members.flatMap(({ clientURLs }) => clientURLs));
    for (const [url, client] of this.#clients) {
      if (urls.has(url)) continue;
      client.close();
      this.#clients.delete(url);
    }
  }

  async #healthOf({ name, clientURLs: [url] }: Member): Promise<MemberHealth> {
    if (url === undefined) return { fault: `the member ${name} has not started yet` };
    try {
      const status = await this.#clientOf(url).status();
      const applied = Number(status.raftAppliedIndex);
      const known = applied === 0 ? {} : { appliedIndex: applied };
      if (status.leader !== '0') return known;
      return { ...known, fault: `the member ${name} has no leader` };
    } catch (error) {
      const reason = messageOf(error);
      return { fault: `the member ${name} does not answer at ${url} (${reason})` };
    }
  }

  /** Transfers the leadership. Only the leader accepts this request. @throws TableError (rejects) */
  async moveLeader(targetID: MemberId, user: UpstreamUser | undefined): Promise<void> {
    const [{ members }, { leader, version }] = await Promise.all([
      this.#calls.call(Cluster.method.memberList, {}, user),
      this.#calls.call(Maintenance.method.status, {}, user),
    ]);
    const url = members.find(({ ID }) => ID === leader)?.clientURLs[0];
    if (url === undefined) throw new TableError('no_leader');
    const options = { token: tokenOf(user, this.#tls, version), timeoutMs: transferMsMax };
    try {
      await this.#clientOf(url).call(Maintenance.method.moveLeader, { targetID }, options);
    } catch (error) {
      throw tableErrorOf(error);
    }
  }

  #clientOf(url: string): EtcdClient {
    const known = this.#clients.get(url);
    if (known !== undefined) return known;
    const client = new EtcdClient({
      endpoints: [url],
      tls: this.#tls,
      callTimeoutMs,
      ...this.#ports,
    });
    this.#clients.set(url, client);
    return client;
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
  }
}

export function withHealth(
  member: MemberInfo,
  all: ReadonlyMap<MemberId, MemberHealth>,
): MemberInfo {
  const health = all.get(member.memberId);
  return health === undefined ? member : { ...member, health };
}
