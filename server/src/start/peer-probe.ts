/**
 * Probes the other peer addresses before a member serves, so that an operator's mistake cannot
 * cause split brain.
 */
import { promisify } from 'node:util';
import { isLoopback } from '../config/advertise-address.ts';
import { type MemberConfig, splitAddress } from '../config/config.ts';
import { whyNoNewCluster } from '../config/exposure.ts';
import type { Disk } from '../io-interfaces.ts';
import type { Recovered } from '../member/bootstrap.ts';
import { type ClusterMember, lookUpCluster } from '../member/membership/cluster-lookup.ts';
import { expectsMemberAt } from '../member/membership/foreign-peers.ts';
import {
  ClusterProbe,
  type ProbeIo,
  type ProbePlan,
} from '../member/membership/probe-peer-clusters.ts';
import type { PeerInfo } from '../member/peers/frame.ts';
import {
  markSuperseded,
  readSupersededReason,
  stayDownMessage,
} from '../storage/superseded-marker.ts';
import { foundingIdOf } from './member-options.ts';
import {
  decideStart,
  isOwnClusterRunning,
  type StartingMember,
  type Verdict,
} from './split-brain-guard.ts';
import { startingMemberOf } from './starting-member.ts';

/**
 * How long to wait at startup for peers to connect: twice the interval at which they redial a
 * missing member.
 */
const listenTicks = 20;
const lookupMsMax = 3_000;

/** `barred` if a reason to stay down predates the probe, and `cleared` once the member may serve. */
type Outlook = 'barred' | 'undecided' | 'cleared';

export interface ProbeContext extends ProbeIo {
  readonly disk: Disk;
  /** Returns the address with the port that was bound. */
  readonly bound: (address: string) => string;
  /** Set if a member without a data directory must not create a cluster. */
  readonly whyNoBootstrap?: (() => Promise<string>) | undefined;
}

/**
 * Resolves with the identity that a running cluster has reserved for this member, or with undefined
 * if the member can start as it is.
 * @param recovered undefined if the data directory is empty.
 * @throws Error if the member must not serve.
 */
export async function probePeers(
  config: MemberConfig,
  host: ProbeContext,
  recovered: Recovered | undefined,
): Promise<ClusterMember | undefined> {
  const { disk } = host;
  const foundingId = foundingIdOf(config);
  const ownId = recovered?.identity.memberId ?? foundingId;
  const starter = {
    ...startingMemberOf(config, host.bound(config.peerAdvertise), recovered),
    whyNoBootstrap: recovered === undefined ? await host.whyNoBootstrap?.() : undefined,
    // A replacement has its own ID, and may start with the settings of the founder that it replaces.
    whyNoNewCluster: ownId === foundingId ? whyNoNewCluster(config) : undefined,
  };
  const stayDownReason = readSupersededReason(disk);
  const { verdict, others } = await probeAndDecide(config, host, starter, stayDownReason);
  if (verdict.kind !== 'serve' || starter.self.stage === 'empty') {
    const inviting = others.filter((other) => expectsMemberAt(other, starter.self.address));
    const place = await findPendingMember(
      config,
      host,
      inviting.map(({ address }) => address),
    );
    if (place !== undefined && place.memberId !== ownId) return place;
  }
  if (verdict.kind === 'serve') return undefined;
  if (verdict.kind === 'stop') throw new Error(verdict.sentence);
  if (stayDownReason === undefined) await promisify(markSuperseded)(disk, verdict.sentence);
  throw new Error(stayDownMessage(disk, verdict.sentence));
}

/**
 * Returns the addresses of peers that may be expecting a replacement for a member with unreadable
 * data.
 */
export async function probeWithoutData(
  config: MemberConfig,
  host: ProbeContext,
  damage: Error,
): Promise<readonly string[]> {
  const starter = startingMemberOf(config, host.bound(config.peerAdvertise), undefined);
  const { others } = await probeAndDecide(config, host, starter, damage.message);
  return others.map(({ address }) => address);
}

/**
 * Probes the peers and decides whether the member may start.
 * @param stayDownReason an existing reason to stay down, regardless of what the peers answer.
 */
function probeAndDecide(
  config: MemberConfig,
  host: ProbeContext,
  starter: StartingMember,
  stayDownReason: string | undefined,
): Promise<{ readonly verdict: Verdict; readonly others: readonly PeerInfo[] }> {
  const isBarred = stayDownReason !== undefined;
  const plan = planProbe(config, host, starter, isBarred);
  const decide = (others: readonly PeerInfo[]): Verdict =>
    stayDownReason === undefined
      ? decideStart(starter, others)
      : { kind: 'stayDown', sentence: stayDownReason };
  // The probe keeps answering peers after the decision, until the member takes over the port.
  let outlook: Outlook = isBarred ? 'barred' : 'undecided';
  return new Promise((resolve) => {
    new ClusterProbe(host, { ...plan, self: () => reportedSelf(starter, outlook) }, (others) => {
      const verdict = decide(others);
      if (verdict.kind === 'serve') outlook = 'cleared';
      resolve({ verdict, others });
    }).start();
  });
}

/** Returns how a member describes itself to the peers that probe it. */
function reportedSelf({ self, isAlone }: StartingMember, outlook: Outlook): PeerInfo {
  // It can't cause split brain, so it must not keep other members from serving.
  if (outlook === 'barred') return { ...self, stage: 'empty' };
  // A peer that probes now is too late to stop this member, and must stay down itself.
  if (outlook === 'cleared' && isAlone) return { ...self, stage: 'starting' };
  return self;
}

/** Chooses whom to probe, how long to wait for peers to connect, and which answer is enough. */
function planProbe(
  config: MemberConfig,
  host: ProbeContext,
  { self, isAlone, knownPeers, listed }: StartingMember,
  isBarred: boolean,
): Omit<ProbePlan, 'self'> {
  const isRestart = self.stage === 'starting' && !isBarred;
  const known = [...knownPeers, ...listed];
  const addresses = known.filter((address) => host.bound(address) !== self.address);
  const mayBeDialed = hasKnownPort(config) || addresses.length > 0;
  // Founding members of a larger cluster needn't wait for peers to connect: they wait for each
  // other anyway, and `ForeignPeers` handles their dialers. A restored member that is still alone
  // must, because a later restore may have superseded it.
  const awaitsIncoming = isRestart
    ? isAlone && self.formerClusterIds.length > 0
    : isAlone || config.join !== undefined || isBarred;
  return {
    addresses,
    listenMs: mayBeDialed && awaitsIncoming ? listenTicks * config.heartbeatMs : 0,
    isConclusive: (other) =>
      isRestart ? isOwnClusterRunning(other, self) : expectsMemberAt(other, self.address),
  };
}

/**
 * Returns true if other members may know the peer port: it is fixed, and on the network or named in
 * the settings.
 */
function hasKnownPort({ peerListen, hasPeerSetting = false }: MemberConfig): boolean {
  const { host, port } = splitAddress(peerListen);
  return hasPeerSetting || (port !== 0 && !isLoopback(host));
}

/** Returns the member that was added at this member's address but has not started yet. */
export async function findPendingMember(
  config: MemberConfig,
  host: ProbeContext,
  addresses: readonly string[],
): Promise<ClusterMember | undefined> {
  const { name } = config;
  const peerAddress = host.bound(config.peerAdvertise);
  const others = addresses.filter((address) => host.bound(address) !== peerAddress);
  if (others.length === 0) return undefined;
  return new Promise((resolve) => {
    const lookup = { addresses: others, peerAddress, name, timeoutMs: lookupMsMax };
    lookUpCluster(host, lookup, (_, found) => resolve(found));
  });
}
