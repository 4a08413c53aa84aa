import { Checks } from '../checks/checks.ts';
import { Coverage } from '../checks/coverage.ts';
import { SimCluster } from './sim-cluster.ts';

/** Returns a cluster that has elected a leader. */
export function simulatedCluster(voters: number): SimCluster {
  const coverage = new Coverage();
  const checks = new Checks(coverage);
  const cluster = new SimCluster({
    seed: 5,
    voters,
    joiners: 0,
    checks,
    coverage,
    trace: () => {},
  });
  for (const host of cluster.hosts) cluster.start(host);
  cluster.time.advance(5_000);
  return cluster;
}
