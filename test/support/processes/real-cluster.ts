import { join } from 'node:path';
import type { StatusResult } from '@lockstep/client/protocol';
import { Network } from '../network/network.ts';
import { freePortRun } from '../network/ports.ts';
import { Deployment } from './deployment.ts';
import { statusOf, type TestLike, temporaryDirectory, until } from './processes.ts';
import { Server } from './server.ts';

/** Small files, so that members start quickly and short tests use several files. */
export const smallFiles = [
  ...['--wal-segment-bytes', '1048576', '--snapshot-bytes-min', '1048576'],
  ...['--log-entries-kept', '500'],
];

export interface MemberPlan {
  readonly name: string;
  readonly clientAddress: string;
  readonly peerAddress: string;
  readonly dataDir: string;
  readonly initialCluster: string;
  readonly flags: readonly string[];
  readonly variables?: Readonly<Record<string, string>>;
  readonly cgroup?: string;
  /** The Node program to run; by default the built `lockstep` command. */
  readonly command?: string;
}

/** Plans members a, b, c ... with free ports and new directories, without starting them. */
export async function planMembers(
  count: number,
  flags: readonly string[] = smallFiles,
  root: string = temporaryDirectory(),
): Promise<MemberPlan[]> {
  const first = await freePortRun(2 * count);
  const addresses = Array.from({ length: 2 * count }, (_, at) => `127.0.0.1:${first + at}`);
  const names = Array.from({ length: count }, (_, at) => String.fromCharCode(97 + at));
  const initialCluster = names.map((name, at) => `${name}=${addresses[2 * at + 1]}`).join(',');
  return names.map((name, at) => ({
    name,
    clientAddress: addresses[2 * at] ?? '',
    peerAddress: addresses[2 * at + 1] ?? '',
    dataDir: join(root, name),
    initialCluster,
    flags,
  }));
}

export function serveArguments(plan: MemberPlan): string[] {
  // With --peer-listen, a new single member would first wait for dialers.
  const byDefault = plan.clientAddress.replace(/\d+$/, (port) => String(Number(port) + 1));
  const isPlain = plan.initialCluster === `${plan.name}=${byDefault}`;
  return [
    'serve',
    ...['--name', plan.name, '--data-dir', plan.dataDir],
    ...['--listen', plan.clientAddress],
    ...(isPlain ? [] : ['--peer-listen', plan.peerAddress]),
    ...['--initial-cluster', plan.initialCluster],
    ...plan.flags,
  ];
}

/** Returns plans in which clients and members reach each other only through the network. */
export async function behind(
  network: Network,
  plans: readonly MemberPlan[],
): Promise<MemberPlan[]> {
  const peers: string[] = [];
  const changed: MemberPlan[] = [];
  for (const plan of plans) {
    const client = await network.add(plan.name, plan.clientAddress, 'clients');
    const peer = await network.add(plan.name, plan.peerAddress, 'members');
    peers.push(`${plan.name}=${peer}`);
    changed.push({
      ...plan,
      flags: [...plan.flags, '--advertise', client, '--peer-advertise', peer],
    });
  }
  return changed.map((plan) => ({ ...plan, initialCluster: peers.join() }));
}

export class MemberProcess extends Server {
  readonly plan: MemberPlan;

  constructor(plan: MemberPlan) {
    super({ ...plan, address: plan.clientAddress, args: serveArguments(plan) });
    this.plan = plan;
  }

  status(): Promise<StatusResult> {
    return statusOf(this.address);
  }
}

export interface LeaderView {
  readonly leader: MemberProcess;
  readonly term: number;
}

/** Members of Lockstep. */
export class RealCluster extends Deployment<MemberProcess> {
  /** @param plans plans of new members, or existing members. */
  constructor(plans: readonly (MemberPlan | MemberProcess)[], network?: Network) {
    const members = plans.map((plan) =>
      plan instanceof MemberProcess ? plan : new MemberProcess(plan),
    );
    super(members, [], network);
  }

  /** Resolves when `voters` (by default all running members) agree on a leader among them. */
  async leader(voters = this.members.filter(({ isRunning }) => isRunning)): Promise<LeaderView> {
    return until(
      'the members agree on a leader',
      async () => {
        const statuses = await Promise.all(voters.map((member) => member.status()));
        const at = statuses.findIndex(({ isLeader }) => isLeader);
        const [leader, status] = [voters[at], statuses[at]];
        if (leader === undefined || status === undefined) return undefined;
        const agreed = statuses.every(({ leaderId }) => leaderId === status.leaderId);
        return agreed ? { leader, term: status.raftTerm } : undefined;
      },
      this,
    );
  }

  /**
   * Resolves when a new cluster has left the first cluster version. That needs every member, so a
   * test that kills one any earlier would lack the features of later versions.
   */
  async upgraded(): Promise<void> {
    await until(
      'the cluster version has increased',
      async () => {
        const statuses = await Promise.all(this.members.map((member) => member.status()));
        return statuses.every(({ clusterVersion }) => clusterVersion > 1);
      },
      this,
    );
  }

  /** Resolves when every running member has applied the leader's current commit index. */
  async caughtUp(): Promise<void> {
    const { leader } = await this.leader();
    const { committedIndex } = await leader.status();
    const running = this.members.filter(({ isRunning }) => isRunning);
    await until(
      `all members have applied entry ${committedIndex}`,
      async () => {
        const statuses = await Promise.all(running.map((member) => member.status()));
        return statuses.every(({ appliedIndex }) => appliedIndex >= committedIndex);
      },
      this,
    );
  }

  override async recovered(): Promise<void> {
    await super.recovered();
    await this.caughtUp();
  }
}

/** Starts three members behind a network, which are killed after the test. */
export async function startBehindNetwork(
  t: TestLike,
  flags: readonly string[] = smallFiles,
): Promise<RealCluster> {
  const network = new Network();
  const cluster = new RealCluster(await behind(network, await planMembers(3, flags)), network);
  t.after(() => cluster.kill());
  await cluster.start();
  return cluster;
}

/**
 * Starts a cluster that is killed after the test.
 * @param command the Node program that the members run first; by default the built `lockstep`
 * command.
 */
export async function startCluster(
  t: TestLike,
  count: number,
  flags: readonly string[] = smallFiles,
  command?: string,
): Promise<RealCluster> {
  const cluster = new RealCluster(await planMembers(count, flags));
  t.after(() => cluster.kill());
  await cluster.start(command);
  if (count > 1 && command === undefined) await cluster.upgraded();
  return cluster;
}
