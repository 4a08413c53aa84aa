import type { StatusResponse } from '../etcd/gen/rpc_pb.ts';
import { SystemClock } from '../io/system-clock.ts';
import type { Cancel, Clock } from '../io-interfaces.ts';
import type { UpstreamCluster } from './upstream-cluster.ts';

/** How often to poll the status, which clients receive in heartbeats. */
const statusMs = 1_000;
/** While no member answers, the reason is reported at this interval. */
const reminderMs = 60_000;

export interface StatusReports {
  /** A member answers for the first time, or again. */
  found(endpoint: string, status: StatusResponse): void;
  /**
   * No member answers. Reported at first and then once a minute, with the reason for each endpoint.
   */
  lost(reasons: ReadonlyMap<string, string>): void;
}

/** Polls the upstream cluster's status, and reports when it becomes reachable or unreachable. */
export class StatusPoller {
  readonly #answered = Promise.withResolvers<void>();
  readonly #led = Promise.withResolvers<void>();
  /** Resolves when a member answers. */
  readonly answered = this.#answered.promise;
  /** Resolves when the cluster has a leader. */
  readonly led = this.#led.promise;
  readonly #cluster: UpstreamCluster;
  readonly #reports: StatusReports;
  readonly #clock: Clock;
  readonly #stopTimer: Cancel;
  #isPolling = false;
  #isReachable = false;
  #reportedAtMs = Number.NEGATIVE_INFINITY;

  constructor(cluster: UpstreamCluster, reports: StatusReports, clock: Clock = new SystemClock()) {
    this.#clock = clock;
    this.#cluster = cluster;
    this.#reports = reports;
    this.#stopTimer = clock.every(statusMs, () => void this.#poll());
    void this.#poll();
  }

  async #poll(): Promise<void> {
    if (this.#isPolling) return;
    this.#isPolling = true;
    try {
      const status = await this.#cluster.refresh();
      if (!this.#isReachable) this.#reports.found(this.#cluster.endpoint, status);
      this.#isReachable = true;
      this.#reportedAtMs = Number.NEGATIVE_INFINITY;
      this.#answered.resolve();
      if (status.leader !== '0') this.#led.resolve();
    } catch {
      this.#isReachable = false;
      const now = this.#clock.monotonicMs();
      if (now - this.#reportedAtMs < reminderMs) return;
      this.#reportedAtMs = now;
      this.#reports.lost(this.#cluster.reasons);
    } finally {
      this.#isPolling = false;
    }
  }

  close(): void {
    this.#stopTimer();
  }
}
