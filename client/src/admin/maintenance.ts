import type {
  Alarm,
  AlarmKind,
  HashKvResult,
  HashResult,
  Header,
  MemberId,
  RequestRatesResult,
  StatusResult,
} from '@lockstep/client/protocol';
import type { CallOptions } from '../calls/call.ts';
import { Client } from '../core/client.ts';
import { type Wire, wireOf } from '../core/client-internals.ts';
import { errorFromCode } from '../errors/errors.ts';
import { operatorCalls } from './admin-calls.ts';
import { fetchSnapshot, type Snapshot, type SnapshotOptions } from './snapshot.ts';

/** Selects the alarms to clear; omitted fields match all alarms. */
export interface DisarmOptions extends CallOptions {
  readonly memberId?: MemberId | undefined;
  readonly alarm?: AlarmKind | undefined;
}

export interface AlarmsReply {
  readonly header: Header;
  readonly alarms: readonly Alarm[];
}

/**
 * Member status, alarms, checksums, snapshots and leadership transfer: `new Maintenance(client)`.
 * Methods use the client's connection by default. If you pass an `endpoint`, they open a separate
 * connection to that member, using the client's TLS options unless the endpoint includes a scheme.
 */
export class Maintenance {
  readonly #client: Client;
  readonly #wire: Wire;
  readonly #call: ReturnType<typeof operatorCalls>;

  constructor(client: Client) {
    this.#client = client;
    this.#wire = wireOf(client);
    this.#call = operatorCalls(client);
  }

  async status(endpoint?: string, options: CallOptions = {}): Promise<StatusResult> {
    if (endpoint === undefined) return this.#call('maintenance.status', {}, options);
    return this.#at(endpoint, (member) => member.status(undefined, options));
  }

  /** Returns request rates and latencies for all members over the last ten minutes. */
  async requestRates(options: CallOptions = {}): Promise<RequestRatesResult> {
    return this.#call('maintenance.requestRates', {}, options);
  }

  async alarms(options: CallOptions = {}): Promise<AlarmsReply> {
    return this.#call('maintenance.alarms', {}, options);
  }

  /** Raises an alarm, which stays active until you call {@link disarm}. */
  async arm(memberId: MemberId, alarm: AlarmKind, options: CallOptions = {}): Promise<AlarmsReply> {
    return this.#call('maintenance.arm', { memberId, alarm }, options);
  }

  /** Clears alarms and returns the cleared ones. */
  async disarm(options: DisarmOptions = {}): Promise<AlarmsReply> {
    const { memberId, alarm } = options ?? {};
    return this.#call('maintenance.disarm', { memberId, alarm }, options);
  }

  async hash(endpoint?: string, options: CallOptions = {}): Promise<HashResult> {
    if (endpoint === undefined) return this.#call('maintenance.hash', {}, options);
    return this.#at(endpoint, (member) => member.hash(undefined, options));
  }

  /** Returns the checksum of all key versions up to `revision`, by default the current revision. */
  async hashKv(revision = 0, endpoint?: string, options: CallOptions = {}): Promise<HashKvResult> {
    if (endpoint !== undefined) {
      return this.#at(endpoint, (member) => member.hashKv(revision, undefined, options));
    }
    const params = revision === 0 ? {} : { revision };
    return this.#call('maintenance.hashKv', params, options);
  }

  /**
   * Downloads a snapshot of a member's state over a separate HTTP request. `timeoutMs` limits only
   * the wait for the response to start. Breaking out of the loop over the snapshot cancels the
   * download.
   * @throws DeadlineError; UnavailableError; any error returned by the member. Without a quorum,
   * only a `serializable` snapshot is possible.
   */
  async snapshot(endpoint?: string, options: SnapshotOptions = {}): Promise<Snapshot> {
    if (endpoint === undefined) await this.#client.ready(options);
    return fetchSnapshot(this.#wire, endpoint ?? this.#client.endpoint ?? '', options);
  }

  /** Confirms that a snapshot requested with `confirms` has been stored safely. */
  async confirmSnapshot(options: CallOptions = {}): Promise<void> {
    await this.#call('maintenance.confirmSnapshot', {}, options);
  }

  /** Transfers leadership to another voter. The client may be connected to any member. */
  async moveLeader(targetId: MemberId, options: CallOptions = {}): Promise<void> {
    const { leaderId, isLeader } = await this.status(undefined, options);
    if (isLeader) {
      await this.#call('maintenance.moveLeader', { targetId }, options);
      return;
    }
    const { members } = await this.#call('cluster.members', {}, options);
    const leader = members.find(({ memberId }) => memberId === leaderId);
    if (leader === undefined) {
      throw errorFromCode('no_leader', 'the cluster has no leader; try again after the election');
    }
    if (leader.clientAddress === '') {
      // A gateway hides member addresses, so let it forward the call to the leader.
      await this.#call('maintenance.moveLeader', { targetId }, options);
      return;
    }
    await this.#at(leader.clientAddress, (member) => member.moveLeader(targetId, options));
  }

  async #at<Result>(
    endpoint: string,
    use: (member: Maintenance) => Promise<Result>,
  ): Promise<Result> {
    const endpoints = this.#wire.endpointOf(endpoint);
    const client = new Client({ ...this.#wire.options, endpoints, learnEndpoints: false });
    try {
      return await use(new Maintenance(client));
    } finally {
      await client.close();
    }
  }
}
