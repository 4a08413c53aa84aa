import { execFile, spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Network } from '../network/network.ts';
import { freePorts } from '../network/ports.ts';
import { respondsOk, Server } from '../processes/server.ts';

const execute = promisify(execFile);

const installed = spawnSync('etcd', ['--version'], { encoding: 'utf8' });

/** etcd 3.6 renamed this flag, and 3.7 removed its old name. */
export const progressIntervalFlag = /Version: 3\.[45]\./.test(installed.stdout)
  ? '--experimental-watch-progress-notify-interval'
  : '--watch-progress-notify-interval';

/** The reason to skip tests that need etcd, or false. */
export const noEtcd =
  installed.status === 0 ? false : "etcd is missing; install Debian's package etcd-server";

export interface EtcdOptions {
  readonly flags?: readonly string[] | undefined;
  /** host:port of the health check, for a member that requires client certificates. */
  readonly health?: string;
  /** If set, the members reach each other through it. */
  readonly network?: Network | undefined;
}

interface EtcdPlan extends EtcdOptions {
  readonly name: string;
  readonly directory: string;
  readonly client: string;
  readonly peer: string;
  readonly peerAdvertise: string;
  readonly initialCluster: string;
}

/** Plans the members a, b, c ... of a new cluster with free ports, without starting them. */
export async function planEtcd(
  directory: string,
  count: number,
  options: EtcdOptions = {},
): Promise<EtcdProcess[]> {
  const plans: Omit<EtcdPlan, 'initialCluster'>[] = [];
  for (let at = 0; at < count; at++) {
    const name = String.fromCharCode(97 + at);
    const [client = '', peer = ''] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const peerAdvertise = (await options.network?.add(name, peer, 'others')) ?? peer;
    plans.push({ name, directory: join(directory, name), client, peer, peerAdvertise, ...options });
  }
  const initialCluster = plans.map((plan) => `${plan.name}=http://${plan.peerAdvertise}`).join();
  return plans.map((plan) => new EtcdProcess({ ...plan, initialCluster }));
}

/** Returns the arguments for an etcd with its default settings. */
export function etcdArguments(plan: EtcdPlan, hasTls: boolean): string[] {
  const { name, directory, client, peer, peerAdvertise, initialCluster } = plan;
  const clientUrl = `${hasTls ? 'https' : 'http'}://${client}`;
  return [
    ...['--name', name, '--data-dir', directory, '--initial-cluster', initialCluster],
    ...['--listen-client-urls', clientUrl, '--advertise-client-urls', clientUrl],
    ...['--listen-peer-urls', `http://${peer}`],
    ...['--initial-advertise-peer-urls', `http://${peerAdvertise}`],
    ...['--logger', 'zap', '--log-level', 'error'],
  ];
}

/** Since etcd 3.5, a separate program works on snapshot files. */
function snapshotTool(): string {
  return spawnSync('etcdutl', ['version']).status === 0 ? 'etcdutl' : 'etcdctl';
}

export class EtcdProcess extends Server {
  readonly #plan: EtcdPlan;

  constructor(plan: EtcdPlan) {
    const { name, client, health, flags = [] } = plan;
    const args = [
      ...etcdArguments(plan, health !== undefined),
      // The shortest interval that etcd accepts, because tests wait for these notifications.
      ...[progressIntervalFlag, '100ms'],
      ...(health === undefined ? [] : ['--listen-metrics-urls', `http://${health}`]),
      ...flags,
    ];
    const isReady = (): Promise<boolean> => respondsOk(health ?? client, '/health');
    super({ name, address: client, executable: 'etcd', args, isReady });
    this.#plan = plan;
  }

  /** Starts a cluster of one member. @throws {Error} if etcd is not installed or does not start. */
  static async start(directory: string, options: EtcdOptions = {}): Promise<EtcdProcess> {
    const [etcd] = await planEtcd(directory, 1, options);
    if (etcd === undefined) throw new Error('no member was planned');
    await etcd.run();
    return etcd;
  }

  /** Saves a snapshot of the member to a new file. Returns its revision. */
  async save(file: string, user?: { name: string; password: string }): Promise<number> {
    const env = { ...process.env, ETCDCTL_API: '3' };
    const login = user === undefined ? [] : ['--user', `${user.name}:${user.password}`];
    const endpoint = ['--endpoints', this.address];
    await execute('etcdctl', [...endpoint, ...login, 'snapshot', 'save', file], { env });
    const status = ['snapshot', 'status', file, '--write-out', 'json'];
    const { stdout } = await execute(snapshotTool(), status, { env });
    return JSON.parse(stdout).revision;
  }

  /** Replaces the data of the stopped member by those of a snapshot. The cluster keeps its id. */
  async restore(file: string): Promise<void> {
    const { name, directory, initialCluster, peerAdvertise } = this.#plan;
    rmSync(directory, { recursive: true });
    const args = [
      ...['snapshot', 'restore', file, '--name', name, '--data-dir', directory],
      ...['--initial-cluster', initialCluster],
      ...['--initial-advertise-peer-urls', `http://${peerAdvertise}`],
    ];
    await execute(snapshotTool(), args, {
      env: { ...process.env, ETCDCTL_API: '3' },
    });
  }
}
