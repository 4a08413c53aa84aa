/** The store under test: Lockstep, or etcd to check the test itself. */

import { planEtcd } from '../../../support/etcd/etcd-process.ts';
import { Deployment } from '../../../support/processes/deployment.ts';
import { temporaryDirectory } from '../../../support/processes/processes.ts';
import { planMembers, RealCluster } from '../../../support/processes/real-cluster.ts';

export async function serveLockstep(count: number): Promise<Deployment> {
  return started(new RealCluster(await planMembers(count, [])));
}

export async function serveEtcd(count: number): Promise<Deployment> {
  return started(new Deployment(await planEtcd(temporaryDirectory(), count)));
}

async function started(deployment: Deployment): Promise<Deployment> {
  await deployment.start();
  return deployment;
}
