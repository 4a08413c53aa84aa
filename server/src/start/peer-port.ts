/** Opens the peer port of a member. */
import { formatAddress } from '@lockstep/client/internal/base';
import { describeListenError, isHostError, requireAddress } from '../api/connections/listeners.ts';
import { isLoopback, isWildcard, portOf } from '../config/advertise-address.ts';
import { type MemberConfig, splitAddress } from '../config/config.ts';
import { openPeerPortWarning } from '../config/member.ts';
import type { TcpPeerNetwork } from '../io/tcp-peer-network.ts';
import { latestMembers, type Recovered } from '../member/bootstrap.ts';
import type { Log } from './logger.ts';

export interface PeerPort {
  /** The address that is bound. */
  readonly address: string;
  /** Set if peers cannot reach the port. Explains what to do before adding a member. */
  readonly whyNoPeers?: string | undefined;
}

/** Resolves with the address that is bound. */
export async function listenForPeers(
  network: TcpPeerNetwork,
  { listen, peerListen, hasPeerSetting }: MemberConfig,
): Promise<string> {
  const { host, port } = requireAddress(peerListen);
  try {
    return formatAddress(await network.listen(host, port));
  } catch (error) {
    const failure = error as NodeJS.ErrnoException;
    const flag = '--peer-listen (and --peer-advertise and --initial-cluster to match)';
    // The peer port defaults to the client port's host, in which case the client setting is at
    // fault.
    const isClientHost = isHostError(failure) && requireAddress(listen).host === host;
    const address = isClientHost ? listen : peerListen;
    // Without a setting of its own, the peer port follows the client port.
    const setting = isClientHost || hasPeerSetting === false ? '--listen' : flag;
    throw new Error(describeListenError(failure, address, setting), { cause: error });
  }
}

/**
 * Moves an unconfigured peer port to loopback, unless the member has peers. The port must stay
 * reachable until the data directory is open, because only there can a founding member that lost
 * its disk hear from its cluster.
 * @throws Error (rejects) if the member needs peer settings.
 */
export async function restrictPeerPort(
  config: MemberConfig,
  host: { readonly network: TcpPeerNetwork; readonly log: Log },
  opened: { readonly address: string; readonly recovered: Recovered },
): Promise<PeerPort> {
  const { network, log } = host;
  const { address, recovered } = opened;
  if (config.isPeerPortOnlyForPeers !== true) return { address };
  const members = latestMembers(recovered);
  const own = members.find(({ memberId }) => memberId === recovered.identity.memberId)?.peerAddress;
  const isKnown = own !== undefined && isReachable(own);
  // A member with client TLS may omit its peer settings, unless the image supplies one.
  const needsSetting =
    isWildcard(config.peerListen) && (config.clientTls === undefined || config.hasPeerSetting);
  // After a restore or a rollback of its disk, it would seem to be alone and close the port, on which
  // its former peers must reach it to avoid split brain.
  if (needsSetting && (members.length > 1 || isKnown)) {
    throw new Error(
      `member ${config.name} has had peers but has no peer settings; set LOCKSTEP_PEER_ADVERTISE to the address at which they reach it${isKnown ? `, ${own}` : ', as HOST:PORT'}`,
    );
  }
  if (members.length > 1) {
    log.process('configured', openPeerPortWarning(address));
    return { address };
  }
  await network.stopListening();
  // Several members on one host may have the same port at different addresses.
  const bound = await network
    .listen('127.0.0.1', portOf(address))
    .catch(() => network.listen('127.0.0.1', 0));
  return { address: formatAddress(bound), whyNoPeers: peerPortAdvice(config, portOf(address)) };
}

function isReachable(address: string): boolean {
  return !isLoopback(splitAddress(address).host) && portOf(address) !== 0;
}

function peerPortAdvice({ name, peerAdvertise }: MemberConfig, port: number): string {
  const isKnown = isReachable(peerAdvertise);
  const address = isKnown ? peerAdvertise : `HOST:${port}`;
  const update = isKnown ? '' : `, run "lockstep member update ${name} --peer-address ${address}"`;
  return (
    `member ${name} has no peer settings, so its peer port is bound ` +
    `to loopback. Restart it with --peer-listen ${address}, --peer-cert-file, ` +
    `--peer-key-file and --peer-trusted-ca-file${update}, and then add the new member`
  );
}
