import {
  type Alarm,
  type MemberId,
  type MemberInfo,
  type ParamsOf,
  RequestError,
  type ResultOf,
  type UnaryMethodName,
} from '@lockstep/client/internal/protocol';
import type { Epoch } from '@lockstep/client/protocol';
import { unhealthyReasonIn } from '../etcd/messages/member-health.ts';
import type { Clock } from '../io-interfaces.ts';
import { Histogram } from '../metrics/histogram.ts';
import type { StoreReadings } from '../metrics/metric-types.ts';
import type { UpstreamUser } from '../service/caller.ts';
import type { RequestLimits } from '../service/request-validation.ts';
import type { ResponseBudget } from '../service/service.ts';
import type {
  BackupOptions,
  MemberChanged,
  ReplyOf,
  RequestOf,
  RunOptions,
  SnapshotStream,
  Stamp,
  Stamped,
  StoreHandlers,
  StoreMethod,
  StoreStatus,
  WatchSink,
} from '../store.ts';
import type { ReadCache } from './cache/read-cache.ts';
import type { AdvertisedIds } from './cluster-replacements.ts';
import { type DirectMemberClients, withHealth } from './direct-member-clients.ts';
import { findLimits } from './etcd-limits.ts';
import { EtcdStore, PageSize, type SentCounts } from './etcd-store.ts';
import { ClientRecords, ExactlyOnceStore } from './exactly-once/exactly-once-store.ts';
import { writerOf } from './exactly-once/writer-identity.ts';
import type { CallForwarder } from './lockstep/call-forwarder.ts';
import { EtcdPermissions, type SharedPermissions } from './permissions/etcd-permissions.ts';
import { PermissionProbes } from './permissions/permission-probes.ts';
import type { RestoreDetector } from './restore-detector.ts';
import type { GatewayStore, UserStore } from './service.ts';
import { sleep } from './sleep.ts';
import type { Upstream } from './upstream-types.ts';
import type { UpstreamWatchStream } from './watch/connection-watches.ts';
import type { UpstreamWatches } from './watch/upstream-watches.ts';

export interface GatewayParts {
  readonly cluster: Upstream;
  readonly connections: DirectMemberClients;
  readonly watches: UpstreamWatches;
  readonly name: string;
  /** Identifies this process in responses, as a member id does. */
  readonly id: MemberId;
  readonly clock: Clock;
  readonly history?:
    | Pick<RestoreDetector, 'confirm' | 'confirmWrite' | 'isConfirmed' | 'received'>
    | undefined;
  /**
   * Returns the cluster IDs to show to clients. Undefined for a Lockstep cluster, which tracks its
   * own restores.
   */
  readonly advertisedIds?: (() => AdvertisedIds) | undefined;
  /** Forwards JSON calls if the upstream cluster is Lockstep; undefined for etcd. */
  readonly lockstep?: CallForwarder | undefined;
  /** Undefined if serializable reads are not cached. */
  readonly cache?: ReadCache | undefined;
}

/** What the stores of all users share. */
interface SharedState
  extends GatewayParts,
    Pick<SharedPermissions, 'checkedLeases' | 'leaseChecks'> {
  readonly counts: SentCounts;
  readonly page: PageSize;
  readonly clients: ClientRecords;
  readonly stores: WeakMap<UpstreamUser, UpstreamStore>;
  members: readonly MemberInfo[];
  alarms: readonly Alarm[];
}

/** The polling interval while waiting for the cluster to reach a revision. */
const revisionPollMs = 50;
const revisionWaitMsMax = 5_000;

/** One user's view of the upstream cluster, etcd or Lockstep, as a store. */
export class UpstreamStore implements GatewayStore, UserStore {
  readonly #shared: SharedState;
  readonly #user: UpstreamUser | undefined;
  /**
   * Runs requests over the etcd API. Only etcd needs the exactly-once wrapper, since such writes to
   * Lockstep go through `forward`.
   */
  readonly #etcd: EtcdStore | ExactlyOnceStore;
  readonly #plain: EtcdStore;
  readonly permissions: EtcdPermissions | undefined;

  private constructor(shared: SharedState, user: UpstreamUser | undefined) {
    const { cluster } = shared;
    this.#shared = shared;
    this.#user = user;
    const plain = new EtcdStore(cluster, user, shared);
    this.#plain = plain;
    if (shared.lockstep === undefined)
      this.permissions = new EtcdPermissions(shared, new PermissionProbes(plain), user);
    this.#etcd =
      shared.lockstep === undefined
        ? new ExactlyOnceStore(
            plain,
            shared.clients,
            writerOf(cluster, user),
            // Pass each receipt to the restore detector, so that it works even if nothing is
            // watched.
            (receipt) => shared.history?.received(receipt, user),
          )
        : plain;
  }

  /** Returns the store for requests without a user. */
  static over(gateway: GatewayParts): UpstreamStore {
    const counts = { puts: 0, ranges: 0, deletes: 0, txns: 0, granted: 0, renewed: 0, revoked: 0 };
    const shared = {
      ...gateway,
      counts,
      page: new PageSize(),
      stores: new WeakMap<UpstreamUser, UpstreamStore>(),
      clients: new ClientRecords(() => gateway.clock.monotonicMs()),
      checkedLeases: new Map(),
      leaseChecks: new Map(),
      members: [],
      alarms: [],
    };
    return new UpstreamStore(shared, undefined);
  }

  forUser(user: UpstreamUser | undefined): UpstreamStore {
    if (user === this.#user) return this;
    if (user === undefined) return new UpstreamStore(this.#shared, undefined);
    return this.#shared.stores.getOrInsertComputed(
      user,
      () => new UpstreamStore(this.#shared, user),
    );
  }

  /**
   * Forwards a JSON call to a Lockstep member, unless it is a cacheable read. Members must run all
   * exactly-once writes, because their deduplication and the gateway's receipts are unaware of each
   * other.
   */
  forward<Name extends UnaryMethodName>(
    name: Name,
    params: ParamsOf<Name>,
    budget: ResponseBudget,
  ): Promise<ResultOf<Name>> | undefined {
    const { lockstep, cache } = this.#shared;
    const isCached = cache !== undefined && isCacheable(name, params);
    return isCached ? undefined : lockstep?.call(name, params, this.#user, budget);
  }

  run<Name extends StoreMethod>(
    name: Name,
    request: RequestOf<Name>,
    options: RunOptions = {},
  ): Promise<Stamped<ReplyOf<Name>>> {
    const handler = this.#methods[name];
    return handler === undefined
      ? this.#etcd.run(name, request, options)
      : handler(request, options);
  }

  /** Methods for which a gateway does more than forward the request. */
  readonly #methods: Partial<StoreHandlers> = {
    'kv.range': (request, options) => this.#read('kv.range', request, options),
    'kv.scan': (request, options) => this.#read('kv.scan', request, options),
    'kv.put': (request, options) => this.#write('kv.put', request, options),
    'kv.txn': (request, options) => this.#write('kv.txn', request, options),
    'cluster.members': async ({ linearizable }) => {
      if (linearizable) return this.#currentMembers();
      const { isAuthEnabled } = this.#shared.cluster;
      if (isAuthEnabled && this.#user === undefined) throw new RequestError('user_name_empty');
      return { members: this.#knownMembers(), stamp: this.stamp() };
    },
    'cluster.memberAdd': async (request) =>
      this.#cacheMembers(await this.#etcd.run('cluster.memberAdd', request)),
    'cluster.memberRemove': async (request) =>
      this.#cacheMembers(await this.#etcd.run('cluster.memberRemove', request)),
    'cluster.memberUpdate': async (request) =>
      this.#cacheMembers(await this.#etcd.run('cluster.memberUpdate', request)),
    'cluster.memberPromote': async (request) =>
      this.#cacheMembers(await this.#etcd.run('cluster.memberPromote', request)),
    'maintenance.moveLeader': async ({ targetId }) => {
      await this.#shared.connections.moveLeader(targetId, this.#user);
      return { stamp: this.stamp() };
    },
    'maintenance.alarms': async (request) => {
      const reply = await this.#etcd.run('maintenance.alarms', request);
      this.#shared.alarms = reply.alarms;
      return reply;
    },
    'auth.status': async () => {
      const { cluster } = this.#shared;
      await cluster.refreshAuth();
      return { enabled: cluster.isAuthEnabled, revision: 0, stamp: cluster.stamp };
    },
  };

  async #write<Name extends 'kv.put' | 'kv.txn'>(
    name: Name,
    request: RequestOf<Name>,
    options: RunOptions,
  ): Promise<Stamped<ReplyOf<Name>>> {
    const reply = await this.#etcd.run(name, request, options);
    const { history } = this.#shared;
    if (history?.isConfirmed === false && !options.serializable)
      await history.confirmWrite(this.#user);
    return reply;
  }

  #read<Name extends 'kv.range' | 'kv.scan'>(
    name: Name,
    request: RequestOf<Name>,
    options: RunOptions,
  ): Promise<Stamped<ReplyOf<Name>>> {
    const { cache } = this.#shared;
    const run = () => this.#etcd.run(name, request, options);
    if (cache === undefined || !options.serializable || request.revision !== 0) return run();
    const { key, rangeEnd } = request;
    return cache.read({
      range: { key, rangeEnd },
      name: JSON.stringify([name, request]),
      user: this.#user,
      minRevision: options.minRevision ?? 0,
      run,
    });
  }

  async snapshot(options: BackupOptions, format?: 'etcd'): Promise<SnapshotStream> {
    const { cluster, lockstep } = this.#shared;
    if (format === undefined && lockstep !== undefined) {
      return lockstep.snapshot(options, this.#user, cluster.stamp.term);
    }
    if (format === undefined) {
      const sentence =
        'etcd uses its own snapshot format. Run "etcdctl snapshot save" against the gateway or an etcd member; you can restore that file with "lockstep snapshot restore FILE"';
      throw new RequestError('unsupported', sentence);
    }
    await this.permissions?.requireUser();
    return cluster.openSnapshot(this.#user);
  }

  limitsWithin(handler: RequestLimits): Promise<RequestLimits> {
    return findLimits(this.#plain, handler);
  }

  openWatchStream(sink: WatchSink): UpstreamWatchStream {
    return this.#shared.watches.openWatchStream(sink);
  }

  async waitForRevision(revision: number): Promise<void> {
    const { cluster, clock } = this.#shared;
    const untilMs = clock.monotonicMs() + revisionWaitMsMax;
    while (cluster.stamp.revision < revision) {
      if ((await cluster.currentRevision()) >= revision) return;
      if (clock.monotonicMs() >= untilMs) {
        const sentence = `the cluster has not reached revision ${revision} yet`;
        throw new RequestError('timeout', sentence);
      }
      await sleep(clock, revisionPollMs);
    }
  }

  /** Any linearizable read confirms the leader, even if permission is denied. */
  confirmLeadership(): Promise<Stamp> {
    return this.#shared.cluster.confirmLeader(this.#user);
  }

  /**
   * Returns the current members, with the revision of a linearizable read. etcd's member list has
   * none, and a revision that goes backward makes clients think that the store was replaced. The
   * gateway detects replacements itself, and tells all clients once.
   */
  async #currentMembers(): Promise<Stamped<MemberChanged>> {
    await this.#shared.history?.confirm(this.#user);
    const [{ members }, stamp, health] = await Promise.all([
      this.#etcd.run('cluster.members', { linearizable: true }),
      this.confirmLeadership(),
      this.#shared.connections.confirmed(),
    ]);
    this.#shared.members = members;
    return { members: members.map((member) => withHealth(member, health)), stamp };
  }

  #cacheMembers<Reply extends MemberChanged>(reply: Reply): Reply {
    this.#shared.members = reply.members;
    return { ...reply, members: this.#knownMembers() };
  }

  #knownMembers(): readonly MemberInfo[] {
    const { members, connections } = this.#shared;
    return members.map((member) => withHealth(member, connections.health));
  }

  stamp(): Stamp {
    return this.#shared.cluster.stamp;
  }

  epochs(): readonly Epoch[] | undefined {
    return this.#shared.lockstep?.epochs;
  }

  status(): StoreStatus {
    const { cluster, watches, name, id, alarms, lockstep } = this.#shared;
    const ids = this.#shared.advertisedIds?.();
    const history =
      ids === undefined
        ? lockstep?.history
        : { id: '', formerClusterIds: ids.formerClusterIds, epochs: [] };
    const { status, stamp } = cluster;
    const clusterId = ids?.clusterId ?? cluster.clusterId ?? '0';
    const leader = status?.leader ?? '0';
    const applied = Number(status?.raftAppliedIndex ?? 0n);
    const reason = status && unhealthyReasonIn(status);
    return {
      clusterId,
      memberId: id,
      name,
      ...stamp,
      alarms,
      history,
      epochsUntil: lockstep?.epochsUntil,
      mayBeReplaced: ids?.mayBeReplaced === true,
      leaderId: leader === '0' ? undefined : leader,
      isLearner: false,
      // Report the connected member's problem, since we stay on it only if there is no better one.
      // Omit `no_leader`, because we can't tell an election from an outage.
      unhealthy: reason === 'no_leader' ? undefined : reason,
      // In etcd, one member's corruption alarm stops them all. In Lockstep, only the connected
      // member matters.
      isCorrupt:
        lockstep === undefined
          ? alarms.some(({ alarm }) => alarm === 'corrupt')
          : reason === 'corrupt',
      lastIndex: Number(status?.raftIndex ?? 0n),
      committedIndex: Number(status?.raftIndex ?? 0n),
      appliedIndex: applied,
      keys: 0,
      leases: 0,
      compactRevision: 0,
      watchers: watches.counts().watches,
      stateBytes: Number(status?.dbSize ?? 0n),
      liveBytes: Number(status?.dbSizeInUse ?? 0n),
      quotaBytes: Number(status?.dbSizeQuota ?? 0n),
      errors:
        status === undefined ? ['cannot reach any member of the upstream cluster'] : status.errors,
      clusterVersion: 0,
      clusterVersions: { lowest: 0, highest: 0 },
    };
  }

  readings(): StoreReadings {
    const { counts, watches } = this.#shared;
    const { puts, ranges, deletes, txns, granted, renewed, revoked } = counts;
    const { streams, behind } = watches.counts();
    const noHistogram = new Histogram([]);
    return {
      leaderChanges: 0,
      proposalsPending: 0,
      proposalsFailed: 0,
      slowReadIndexes: 0,
      operations: { puts, ranges, deletes, txns },
      leases: { granted, renewed, revoked, expired: 0 },
      hashChecks: { passed: 0, mismatches: 0 },
      archiveBytes: 0,
      diskFreeBytes: Infinity,
      diskLosses: 0,
      earlyDiscards: 0,
      pendingVoters: 0,
      snapshots: { saved: 0, sent: 0, installed: 0, saveSeconds: noHistogram },
      logWriteSeconds: noHistogram,
      watchStreams: streams,
      watchesBehind: behind,
      peers: [],
    };
  }
}

/** Returns whether the method is a serializable read of the current revision. */
function isCacheable(name: UnaryMethodName, params: object): boolean {
  if (name !== 'kv.range' && name !== 'kv.scan') return false;
  const { serializable, revision = 0 }: { serializable?: boolean; revision?: number } = params;
  return serializable === true && revision === 0;
}
