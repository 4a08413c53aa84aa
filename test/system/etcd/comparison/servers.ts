import { join } from 'node:path';
import { EtcdProcess } from '../../../support/etcd/etcd-process.ts';
import { temporaryDirectory } from '../../../support/processes/processes.ts';
import { MemberProcess, planMembers } from '../../../support/processes/real-cluster.ts';
import { GrpcApi } from './compared-api.ts';

export interface RunningServer {
  readonly api: GrpcApi;
  readonly address: string;
  describe(): string;
  stop(): Promise<void>;
}

export async function startEtcd(): Promise<RunningServer> {
  return running('etcd', await EtcdProcess.start(join(temporaryDirectory(), 'etcd')));
}

export async function startLockstep(): Promise<RunningServer> {
  const [plan] = await planMembers(1, []);
  if (plan === undefined) throw new Error('no member was planned');
  const member = new MemberProcess(plan);
  member.start();
  await member.ready();
  return running('Lockstep', member);
}

/** Connects to a running member. The comparison deletes all its keys. */
export async function connectTo(address: string): Promise<RunningServer> {
  return running('Lockstep', { address, describe: () => address, kill: async () => undefined });
}

function running(
  name: string,
  server: { address: string; describe(): string; kill(): Promise<void> },
): RunningServer {
  const api = new GrpcApi(name, server.address);
  return {
    api,
    address: server.address,
    describe: () => server.describe(),
    stop: async () => {
      await api.close();
      await server.kill();
    },
  };
}

/** Starts etcd and the other server. If one of them fails, stops the other server. */
export async function startBoth(
  other: () => Promise<RunningServer> = startLockstep,
): Promise<readonly [etcd: RunningServer, other: RunningServer]> {
  const [one, two] = await Promise.allSettled([startEtcd(), other()]);
  if (one.status === 'fulfilled' && two.status === 'fulfilled') return [one.value, two.value];
  for (const each of [one, two]) if (each.status === 'fulfilled') await each.value.stop();
  throw one.status === 'rejected' ? one.reason : two.status === 'rejected' ? two.reason : undefined;
}
