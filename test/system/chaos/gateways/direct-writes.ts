import { setTimeout as sleep } from 'node:timers/promises';
import { EtcdClient } from '../../../../server/src/etcd/client/etcd-client.ts';
import { KV } from '../../../../server/src/etcd/gen/rpc_pb.ts';
import { monotonicMs } from '../../../support/processes/processes.ts';
import { type GatewayServers, prefix, root } from './servers.ts';
import type { Timeline } from './timeline.ts';

const everyMs = 250;
const timeoutMs = 1_000;
/** Shorter pauses are not worth a note. */
const pauseMsMin = 1_000;

/**
 * Writes to each member of etcd without a gateway, to tell the pauses of etcd from those of the
 * gateways.
 */
export class DirectWrites {
  longestPauseMs = 0;
  readonly #timeline: Timeline;
  readonly #running: Promise<unknown>;
  #lastAt = monotonicMs();
  #isStopped = false;

  constructor({ members }: GatewayServers, timeline: Timeline) {
    this.#timeline = timeline;
    this.#running = Promise.all(members.map(({ address }) => this.#run(address)));
  }

  async #run(address: string): Promise<void> {
    const connect = (): EtcdClient =>
      new EtcdClient({ endpoints: [address], user: root, callTimeoutMs: timeoutMs });
    const request = { key: Buffer.from(`${prefix}direct`), value: Buffer.from(address) };
    let client = connect();
    while (!this.#isStopped) {
      try {
        await client.call(KV.method.put, request);
        this.#acknowledged();
      } catch {
        // Logs in again: after a restore, etcd neither answers nor refuses calls with an earlier
        // token.
        client.close();
        client = connect();
      }
      await sleep(everyMs);
    }
    client.close();
  }

  #acknowledged(): void {
    const now = monotonicMs();
    const pauseMs = now - this.#lastAt;
    if (pauseMs > pauseMsMin) {
      this.#timeline.add('etcd itself acknowledged no write', this.#lastAt, now);
    }
    this.longestPauseMs = Math.max(this.longestPauseMs, pauseMs);
    this.#lastAt = now;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }
}
