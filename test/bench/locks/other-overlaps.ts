import { startCluster } from '../clusters.ts';
import { etcd } from '../etcd.ts';
import { goLocks } from '../go-locks.ts';
import type { Endpoint, OtherLock } from '../model.ts';
import type { Options } from '../options.ts';
import { hasRedis, startRedis } from '../redis.ts';
import { cutOffHolder, type OverlapFigures } from './overlap.ts';

export interface Overlap extends OverlapFigures {
  readonly style: string;
}

/** Measures the overlap of the locks of other libraries, on an etcd and on a Redis. */
export async function otherOverlaps(options: Options, ttls: readonly number[]): Promise<Overlap[]> {
  const found: Overlap[] = [];
  const measure: Measure = async (style, endpoint, lock) => {
    const all = await Promise.all(ttls.map((ttl) => cutOffHolder(endpoint, lock, ttl)));
    found.push(...all.map((figures) => ({ style, ...figures })));
  };
  await onEtcd(options, measure);
  await onRedis(measure);
  return found;
}

type Measure = (style: string, endpoint: Endpoint, lock: OtherLock) => Promise<void>;

async function onEtcd(options: Options, measure: Measure): Promise<void> {
  const program = goLocks();
  const cluster = await startCluster(etcd(options.etcd), 1, options.dataRoot);
  const [endpoint] = cluster.endpoints;
  try {
    if (program !== undefined) await measure('go client', endpoint, { library: 'go', program });
    await measure('etcd3', endpoint, { library: 'etcd3' });
  } finally {
    await cluster.stop();
  }
}

async function onRedis(measure: Measure): Promise<void> {
  if (!hasRedis()) {
    console.error('bench: Redlock is not measured; on Debian run: apt-get install redis-server');
    return;
  }
  const redis = await startRedis();
  const [endpoint] = redis.endpoints;
  try {
    const impatient = { library: 'redlock', commandTimeoutMs: 500 } as const;
    await measure('redlock, commandTimeout 500 ms', endpoint, impatient);
    await measure('redlock', endpoint, { library: 'redlock' });
  } finally {
    await redis.stop();
  }
}
