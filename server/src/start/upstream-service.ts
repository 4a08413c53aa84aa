import { randomBytes } from 'node:crypto';
import type { ClusterId } from '@lockstep/client/protocol';
import { UpstreamAuthentication } from '../gateway/authentication.ts';
import { ReadCache } from '../gateway/cache/read-cache.ts';
import { ClusterReplacements, type ReplacementHistory } from '../gateway/cluster-replacements.ts';
import { DirectMemberClients } from '../gateway/direct-member-clients.ts';
import { type OpenForwarderOptions, openForwarder } from '../gateway/lockstep/detect-lockstep.ts';
import { RestoreDetector } from '../gateway/restore-detector.ts';
import { GatewayService } from '../gateway/service.ts';
import { StatusPoller, type StatusReports } from '../gateway/status-poller.ts';
import { UpstreamCluster, type UpstreamClusterOptions } from '../gateway/upstream-cluster.ts';
import { UpstreamStore } from '../gateway/upstream-store.ts';
import { UpstreamWatches } from '../gateway/watch/upstream-watches.ts';
import type { Clock } from '../io-interfaces.ts';
import type { Service, ServiceOptions } from '../service/service.ts';
import { version } from '../version.ts';
import type { Closers } from './client-port.ts';

const refreshMs = 10_000;
/**
 * How often the upstream members' health is checked. Rolling reboots of their hosts depend on the
 * result.
 */
const checkMs = 2_000;

export interface UpstreamServiceOptions
  extends Pick<UpstreamClusterOptions, 'endpoints' | 'tls' | 'dial'> {
  readonly name: string;
  /** 0 for no cache. */
  readonly cacheBytes: number;
  readonly clock: Clock;
  readonly isLockstep?: OpenForwarderOptions['isLockstep'];
  readonly past: ReplacementHistory;
  readonly reports: UpstreamReports;
  readonly requestLogs?: Pick<ServiceOptions, 'audit' | 'slowRequests'>;
  /**
   * Called once if the cluster was replaced. The caller must then close the service and pass the
   * argument to a new one.
   */
  readonly replaced: (past: ReplacementHistory) => void;
}

export interface UpstreamReports extends StatusReports {
  /** An endpoint belongs to another cluster than the first one that answered, and is not used. */
  foreign(endpoint: string, clusterId: ClusterId): void;
  internalError(error: unknown): void;
}

export interface UpstreamService {
  readonly service: Service;
  /** Resolves when the cluster has a leader. */
  readonly led: Promise<void>;
  /** Asks the cluster whether authentication is enabled. Rejects if it does not answer. */
  hasUsers(): Promise<boolean>;
  /** Ends the watches of clients that would not notice that the cluster was replaced. */
  endReplaced(): void;
}

/**
 * Serves the keys of an existing cluster. Resolves when a member of the cluster answers.
 * @param closers collects the cleanup functions, which may be called even before this resolves.
 * @throws Error if an endpoint is invalid.
 */
export async function openUpstreamService(
  {
    endpoints,
    tls,
    name,
    cacheBytes,
    clock,
    dial,
    isLockstep,
    past,
    reports,
    requestLogs,
    replaced,
  }: UpstreamServiceOptions,
  closers: Closers,
): Promise<UpstreamService> {
  const replacements = new ClusterReplacements(past, replaced);
  const cluster = new UpstreamCluster({
    endpoints,
    tls,
    clock,
    dial,
    connected: () => history.lost(),
    foreign: (endpoint, clusterId) => reports.foreign(endpoint, clusterId),
    replaced: (clusterId) => replacements.recordNewCluster(clusterId),
    refused: (user) => authentication.forget(user),
  });
  closers.push(async () => cluster.close());
  const history = new RestoreDetector({ cluster, replaced: () => replacements.recordRestore() });
  const authentication = new UpstreamAuthentication({
    calls: cluster,
    wallMs: () => clock.wallMs(),
    isAuthEnabled: () => cluster.isAuthEnabled,
  });
  const polls = new StatusPoller(cluster, reports, clock);
  closers.push(async () => polls.close());
  await polls.answered;

  const connections = new DirectMemberClients(cluster, tls, { clock, dial });
  closers.push(async () => connections.close());
  const lockstep = await openForwarder({
    urls: endpoints,
    tls,
    clock,
    cluster,
    isLockstep,
    health: () => connections.health,
    replaced: () => replacements.recordRestore(),
  });
  closers.push(async () => lockstep?.close());
  if (lockstep === undefined) await replacements.begin(cluster);
  const watches = new UpstreamWatches({
    calls: cluster,
    clock,
    history,
    // A Lockstep upstream stores no exactly-once receipts, so no keys need hiding from watches.
    visible: lockstep && ((range) => range),
    currentRevision: () => cluster.currentRevision(),
    authorize: async (user, ranges) => {
      await cluster.authorize(user, ranges);
      if (lockstep === undefined) await replacements.settle(cluster, user);
    },
  });
  closers.push(async () => watches.close());
  const store = UpstreamStore.over({
    cluster,
    connections,
    watches,
    name,
    id: String(randomBytes(8).readBigUInt64LE() >> 1n || 1n),
    history: lockstep === undefined ? history : undefined,
    advertisedIds:
      lockstep === undefined
        ? () => replacements.advertisedIds(cluster.clusterId ?? '0')
        : undefined,
    clock,
    lockstep,
    cache: cacheBytes === 0 ? undefined : new ReadCache({ bytesMax: cacheBytes, watches, clock }),
  });

  closers.push(
    startRefreshing({ cluster, store, connections, clock }, async () => {
      if (lockstep !== undefined) return;
      await history.confirm(cluster.latestUser);
      await history.compareProgress();
      await replacements.share(cluster, cluster.latestUser);
    }),
  );
  return {
    service: new GatewayService({
      store,
      version,
      authentication,
      ...requestLogs,
      // The cluster enforces its own limits. These only protect the gateway, and are far above
      // etcd's recommendations.
      limits: { bytesMax: 32 * 1024 * 1024, operationsMax: 100_000 },
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs(),
      onInternalError: (error) => reports.internalError(error),
    }),
    led: polls.led,
    hasUsers: () => cluster.refreshAuth(),
    endReplaced: () => watches.endReplaced(),
  };
}

interface RefreshContext {
  readonly cluster: UpstreamCluster;
  readonly store: UpstreamStore;
  readonly connections: DirectMemberClients;
  readonly clock: Clock;
}

/**
 * Polls for what a member would know locally: its peers, the alarms, and whether authentication is
 * enabled.
 */
function startRefreshing(
  { cluster, store, connections, clock }: RefreshContext,
  compareHistory: () => Promise<void>,
): () => Promise<void> {
  const refresh = (): void => {
    const own = store.forUser(cluster.latestUser);
    // If a request fails, the previous values are kept.
    void Promise.allSettled([
      cluster.refreshAuth(),
      own.run('cluster.members', { linearizable: true }),
      own.run('maintenance.alarms', {}),
    ]);
  };
  const check = (): void => {
    // A gateway without permission to read the members reports no health.
    void Promise.allSettled([connections.check(cluster.latestUser), compareHistory()]);
  };
  refresh();
  check();
  const timers = [clock.every(refreshMs, refresh), clock.every(checkMs, check)];
  return async () => {
    for (const cancel of timers) cancel();
  };
}
