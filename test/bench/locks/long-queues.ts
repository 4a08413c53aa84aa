import * as client from '@lockstep/client';
import * as locks from '@lockstep/locks';
import { TcpProxy } from '../../support/network/tcp-proxy.ts';
import { comparedLibraries } from '../compared-release.ts';
import type { Cluster, LockStyle } from '../model.ts';
import { cpuSeconds } from '../processes.ts';

export interface QueueCost {
  readonly of: 'permit' | 'waiter';
  readonly among: number;
  /** In both directions. */
  readonly bytes: number;
  readonly clientMs: number;
  readonly memberMs: number;
}

/** Each row has at least this many acquisitions, in as many queues as that takes. */
const acquisitions = 1_500;
const clientCount = 20;
const warmUps = [
  ['permit', 30],
  ['waiter', 50],
] as const;
const rows = [
  ...[30, 300, 1_000].map((among) => ['permit', among] as const),
  ...[50, 500, 1_000].map((among) => ['waiter', among] as const),
];

/** Measures acquisitions that are all requested at once, with their releases. */
export async function longQueues(cluster: Cluster, style: LockStyle): Promise<QueueCost[]> {
  const used = style === 'mutex' ? { client, locks } : await comparedLibraries();
  const [{ host, port }] = cluster.endpoints;
  const proxy = await TcpProxy.start(`${host}:${port}`);
  const options = { endpoints: proxy.address, learnEndpoints: false, callTimeoutMs: 120_000 };
  const clients = Array.from({ length: clientCount }, () => new used.client.Client(options));
  try {
    const sessions = await Promise.all(
      clients.map((one) => used.client.Session.open(one, { ttl: 600 })),
    );
    const users = Array.from({ length: acquisitions / clientCount }, () => sessions).flat();
    const fill = {
      async permit(among: number): Promise<void> {
        const permits = users
          .slice(0, among)
          .map((session) =>
            new used.locks.Semaphore(session, 'permits', { limit: 1_000 }).acquire(),
          );
        await Promise.all((await Promise.all(permits)).map((permit) => permit.release()));
      },
      async waiter(among: number): Promise<void> {
        const runs = users
          .slice(0, among)
          .map((session) =>
            new used.locks.Mutex(session, 'waiters').run(() => {}, { onQueued() {} }),
          );
        await Promise.all(runs);
      },
    };
    const totals = (): number[] => {
      const { user, system } = process.cpuUsage();
      return [proxy.bytes, (user + system) / 1_000, cpuSeconds(cluster.pids) * 1_000];
    };
    const costs: QueueCost[] = [];
    for (const [of, among] of [...warmUps, ...rows]) {
      const before = totals();
      let done = 0;
      for (; done < acquisitions; done += among) await fill[of](among);
      const [bytes = 0, clientMs = 0, memberMs = 0] = totals().map(
        (total, at) => (total - (before[at] ?? 0)) / done,
      );
      costs.push({ of, among, bytes, clientMs, memberMs });
    }
    return costs.slice(warmUps.length);
  } finally {
    await Promise.all(clients.map((one) => one.close({ drainMs: 0 })));
    proxy.close();
  }
}
