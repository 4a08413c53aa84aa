import { describeUnhealthy, messageOf } from '@lockstep/client/internal/base';
import {
  type MemberHealth,
  type MemberId,
  type MemberInfo,
  RequestError,
} from '@lockstep/client/internal/protocol';
import type { ClientPorts, EtcdTls } from '../etcd/client/dialing.ts';
import { EtcdClient } from '../etcd/client/etcd-client.ts';
import { Cluster, Maintenance, type Member, type StatusResponse } from '../etcd/gen/rpc_pb.ts';
import { unhealthyReasonIn } from '../etcd/messages/member-health.ts';
import type { UpstreamUser } from '../service/caller.ts';
import { tokenOf } from './auth-tokens.ts';
import { tableErrorOf } from './errors.ts';
import type { UpstreamCalls } from './upstream-types.ts';

const callTimeoutMs = 2_000;
/**
 * Timeout for a leadership transfer, which the leader completes or rejects within an election
 * timeout.
 */
const transferMsMax = 10_000;

/**
 * Connects directly to each upstream member, to check its health and to transfer leadership. A
 * gateway's clients can't reach the members themselves.
 */
export class DirectMemberClients {
  readonly #calls: UpstreamCalls;
  readonly #tls: EtcdTls | undefined;
  readonly #ports: ClientPorts;
  readonly #clients = new Map<string, EtcdClient>();
  #health: ReadonlyMap<MemberId, MemberHealth> = new Map();
  /** The URL at which each member has last answered. */
  readonly #urls = new Map<MemberId, string>();
  #lastMemberList: {
    readonly members: readonly Member[];
    readonly clusterId?: string | undefined;
  } = {
    members: [],
  };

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
   * Checks the health of every member.
   * @param user any user, because some etcd versions require one to list the members.
   * @throws RequestError (rejects) if the cluster does not return its members.
   */
  async check(user: UpstreamUser | undefined): Promise<void> {
    const { members, header } = await this.#calls.call(Cluster.method.memberList, {}, user);
    const found = await Promise.all(
      members.map(async (one) => [one.ID, await this.#healthOf(one, header?.clusterId)] as const),
    );
    this.#health = new Map(found);
    this.#lastMemberList = { members, clusterId: header?.clusterId };
    const urls = new Set(members.flatMap(({ clientURLs }) => clientURLs));
    for (const url of this.#clients.keys()) {
      if (!urls.has(url)) this.#drop(url);
    }
  }

  /**
   * Returns the health after asking the healthy members again. Does not wait for members that are
   * known to be faulty.
   */
  async confirmed(): Promise<ReadonlyMap<MemberId, MemberHealth>> {
    const { members, clusterId } = this.#lastMemberList;
    const found = members.map(async (member) => {
      const known = this.#health.get(member.ID);
      const health = known?.fault === undefined ? await this.#healthOf(member, clusterId) : known;
      return [member.ID, health] as const;
    });
    return new Map(await Promise.all(found));
  }

  /**
   * Checks a member's health at all of its URLs, since some, such as 127.0.0.1, may work only on
   * its own host.
   */
  async #healthOf(member: Member, clusterId: string | undefined): Promise<MemberHealth> {
    const { ID, name, clientURLs } = member;
    if (clientURLs.length === 0) return { fault: `member ${name} has not started yet` };
    try {
      const { url, status } = await Promise.any(
        clientURLs.map((one) => this.#statusAt(one, ID, clusterId)),
      );
      this.#urls.set(ID, url);
      const applied = Number(status.raftAppliedIndex);
      const known = applied === 0 ? {} : { appliedIndex: applied };
      const reason = unhealthyReasonIn(status);
      return reason === undefined ? known : { ...known, fault: describeUnhealthy(reason, name) };
    } catch (error) {
      const reasons: unknown[] = error instanceof AggregateError ? error.errors : [];
      const places = clientURLs.map((url, at) => `${url} (${messageOf(reasons[at])})`);
      return { fault: `member ${name} is not responding at ${places.join(' or ')}` };
    }
  }

  /**
   * @throws Error (rejects) unless the expected member answers. A learner may not report its id.
   */
  async #statusAt(
    url: string,
    memberId: MemberId,
    clusterId: string | undefined,
  ): Promise<{ url: string; status: StatusResponse }> {
    const status = await this.#clientOf(url).status();
    const { header } = status;
    if (header === undefined || (header.memberId === memberId && header.clusterId === clusterId))
      return { url, status };
    // The wrong member responded, so disconnect. Behind a load balancer, the next connection may
    // reach the right one.
    this.#drop(url);
    const other = header.clusterId === clusterId ? 'a different member' : 'a different cluster';
    throw new Error(`${other} responded at that address`);
  }

  #drop(url: string): void {
    this.#clients.get(url)?.close();
    this.#clients.delete(url);
  }

  /**
   * Transfers the leadership. Only the leader accepts this request.
   * @throws RequestError (rejects)
   */
  async moveLeader(targetID: MemberId, user: UpstreamUser | undefined): Promise<void> {
    const [{ members }, { leader, version }] = await Promise.all([
      this.#calls.call(Cluster.method.memberList, {}, user),
      this.#calls.call(Maintenance.method.status, {}, user),
    ]);
    const url = this.#urls.get(leader) ?? members.find(({ ID }) => ID === leader)?.clientURLs[0];
    if (url === undefined) throw new RequestError('no_leader');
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
