/** The store under test: Lockstep, or etcd to check the test itself. */
import { Deployment } from '../../../support/deployment.ts';
import { planEtcd } from '../../../support/etcd-process.ts';
import { temporaryDirectory } from '../../../support/processes.ts';
import { planMembers, RealCluster } from '../../../support/real-cluster.ts';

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
