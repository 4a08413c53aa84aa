import { type EtcdOptions, type EtcdProcess, planEtcd } from '../etcd/etcd-process.ts';
import { freePorts } from '../network/ports.ts';
import { Deployment } from '../processes/deployment.ts';
import { type ProgramOptions, type TestLike, temporaryDirectory } from '../processes/processes.ts';
import { type RealCluster, smallFiles, startCluster } from '../processes/real-cluster.ts';
import { Server } from '../processes/server.ts';

export class GatewayProcess extends Server {
  constructor(
    address: string,
    upstream: readonly string[],
    flags: readonly string[] = [],
    options: ProgramOptions & { readonly name?: string } = {},
  ) {
    const args = ['serve', '--listen', address, '--upstream', upstream.join(','), ...flags];
    super({ name: `the gateway at ${address}`, address, args, ...options });
  }
}

export interface GatewaysOptions extends Pick<EtcdOptions, 'flags' | 'network'> {
  /** Of etcd, to which the flags also apply. */
  readonly members?: number;
  readonly gateways?: number;
}

/** Plans a real etcd and gateways before it, without starting them. */
export async function planGateways(options: GatewaysOptions): Promise<Deployment<EtcdProcess>> {
  const { members = 1, gateways: count = 2, flags, network } = options;
  const etcd = await planEtcd(temporaryDirectory(), members, { flags, network });
  const upstream: string[] = [];
  for (const { name, address } of etcd) {
    upstream.push(`http://${(await network?.add(name, address, 'others')) ?? address}`);
  }
  const gateways = (await freePorts(count)).map(
    (port, at) =>
      new GatewayProcess(`127.0.0.1:${port}`, upstream, [], { name: `gateway ${at + 1}` }),
  );
  for (const { name, address } of gateways) await network?.add(name, address, 'clients');
  return new Deployment(etcd, gateways, network);
}

/** Starts a real etcd and gateways before it, which are killed after the test. */
export async function startGateways(
  t: TestLike,
  options: GatewaysOptions,
): Promise<Deployment<EtcdProcess>> {
  const deployment = await planGateways(options);
  t.after(() => deployment.kill());
  await deployment.start();
  return deployment;
}

export interface LockstepWithGateways {
  readonly cluster: RealCluster;
  readonly gateways: readonly GatewayProcess[];
  /** host:port of each gateway. */
  readonly endpoints: readonly string[];
}

/** Starts real Lockstep members and gateways in front of them, which are killed after the test. */
export async function startLockstepGateways(
  t: TestLike,
  {
    members = 3,
    gateways = 2,
    flags = [],
    command,
  }: {
    readonly members?: number;
    readonly gateways?: number;
    /** For the gateways. */
    readonly flags?: readonly string[];
    /** The Node program that the members run first; by default the built `lockstep` command. */
    readonly command?: string;
  } = {},
): Promise<LockstepWithGateways> {
  const cluster = await startCluster(t, members, smallFiles, command);
  const upstream = cluster.endpoints.map((address) => `http://${address}`);
  return { cluster, ...(await gatewaysTo(t, upstream, gateways, flags)) };
}

/** Starts gateways, which are killed after the test. */
export async function gatewaysTo(
  t: TestLike,
  upstream: readonly string[],
  count: number,
  flags: readonly string[] = [],
): Promise<Pick<LockstepWithGateways, 'gateways' | 'endpoints'>> {
  const endpoints = (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
  const gateways = endpoints.map((address) => new GatewayProcess(address, upstream, flags));
  t.after(async () => {
    await Promise.all(gateways.map((gateway) => gateway.kill()));
  });
  await Promise.all(gateways.map((gateway) => gateway.run()));
  return { gateways, endpoints };
}
