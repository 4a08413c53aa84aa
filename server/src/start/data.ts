/** Opens the data directory of a member, or creates it as a part of its cluster. */
import { randomBytes } from 'node:crypto';
import type { MemberConfig } from '../config/config.ts';
import type { SystemDisk } from '../io/system-disk.ts';
import { directoryFailed } from '../io/system-disk.ts';
import {
  type BootstrapOptions,
  existingMember,
  isUntouched,
  openDirectory,
  type Recovered,
} from '../member/bootstrap.ts';
import type { ClusterMember } from '../member/membership/cluster-lookup.ts';
import type { Clock, PeerNetwork } from '../ports.ts';
import { discoverMembers } from './discovery.ts';
import type { Log } from './log.ts';
import { bootstrapOptions, findPlace } from './member-options.ts';

export interface DataHost {
  readonly disk: SystemDisk;
  readonly clock: Clock;
  readonly network: PeerNetwork;
  readonly log: Log;
  readonly walFailed: (error: Error) => void;
  /** Returns the address with the port that was bound. */
  readonly bound: (address: string) => string;
}

export interface OpenedData {
  readonly recovered: Recovered;
  readonly peerAddress: string;
}

/** @throws Error if the directory cannot be used, or the cluster to join does not answer. */
export async function openData(config: MemberConfig, host: DataHost): Promise<OpenedData> {
  const { discoverySrv } = config;
  if (discoverySrv === undefined) return openListed(config, host);
  const place = existingMember(host.disk);
  if (place !== undefined) {
    const recovered = await recover(config, host, place);
    if (!isUntouched(recovered))
      return { recovered, peerAddress: host.bound(config.peerAdvertise) };
    // The cluster has not begun, perhaps because the records were wrong.
    await new Promise<void>((resolve) => recovered.wal.close(() => resolve()));
  }
  return openListed(await discoverMembers({ ...config, discoverySrv }, host.log), host);
}

async function openListed(config: MemberConfig, host: DataHost): Promise<OpenedData> {
  const peerAddress = host.bound(config.peerAdvertise);
  const { name, join } = config;
  if (join !== undefined) {
    const sentence = `${name} joins a running cluster: it reads its data directory, or contacts ${join.join(', ')}`;
    host.log.process('joining', sentence);
  }
  const place = await new Promise<ClusterMember | undefined>((resolve, reject) => {
    findPlace(config, host, peerAddress, (error, found) => {
      if (error === undefined) resolve(found);
      else reject(error);
    });
  });
  const recovered = await recover(config, host, place);
  await refuseLoneRestore(config, recovered);
  return { recovered, peerAddress };
}

/** Members that were each restored without the list of members would serve as separate clusters, and each grant the same lock. */
async function refuseLoneRestore(config: MemberConfig, recovered: Recovered): Promise<void> {
  const { identity, machine, wal } = recovered;
  const isAlone = identity.origin === 'restored' && machine.members.list().length === 1;
  if (!isAlone || !isUntouched(recovered) || config.initialCluster.length < 2) return;
  await new Promise<void>((resolve) => wal.close(() => resolve()));
  const list = config.initialCluster.map(({ name, address }) => `${name}=${address}`).join();
  throw new Error(
    `${config.dataDir} was restored as a cluster of one member, but initial-cluster names ${config.initialCluster.length}: ` +
      `restore each member again with --initial-cluster ${list}. To run this member alone, remove the others from initial-cluster`,
  );
}

export function recover(
  config: MemberConfig,
  { disk, clock, walFailed }: DataHost,
  place: ClusterMember | undefined,
): Promise<Recovered> {
  const wal: Pick<BootstrapOptions, 'monotonicMs' | 'walFailed'> = {
    monotonicMs: () => clock.monotonicMs(),
    walFailed,
  };
  const options = bootstrapOptions(config, randomBytes(12).toString('hex'), wal, place);
  return new Promise<Recovered>((resolve, reject) => {
    openDirectory(disk, options, (error, recovered) => {
      if (recovered === undefined) reject(error ?? new Error('the data directory did not open'));
      else resolve(recovered);
    });
  }).catch(directoryFailed(disk));
}
