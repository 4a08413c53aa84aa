import { Checks } from '../checks/checks.ts';
import { Coverage } from '../checks/coverage.ts';
import { SimCluster } from './sim-cluster.ts';

/** Starts a new cluster with empty disks. */
export function newCluster({ seed, voters }: { seed: number; voters: number }): SimCluster {
  const coverage = new Coverage();
  const checks = new Checks(coverage);
  const cluster = new SimCluster({
    seed,
    voters,
    joiners: 0,
    checks,
    coverage,
    trace: () => {},
  });
  for (const host of cluster.hosts) cluster.start(host);
  return cluster;
}
