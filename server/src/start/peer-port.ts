/** Opens the peer port of a member. */
import { formatAddress } from '@lockstep/client/internal/base';
import pRetry from 'p-retry';
import { describeListenError, isHostError, requireAddress } from '../api/connections/listeners.ts';
import { isLoopback, isWildcard, portOf } from '../config/advertise-address.ts';
import { type MemberConfig, splitAddress } from '../config/config.ts';
import type { TcpPeerNetwork } from '../io/tcp-peer-network.ts';
import { latestMembers, type Recovered } from '../member/bootstrap.ts';
import type { PeerPortState } from '../member/options.ts';
import type { Store } from '../store.ts';
import type { Log } from './logger.ts';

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

type FollowedStore = Pick<Store, 'auth' | 'onAuthChange' | 'confirmLeadership'>;

interface PeerPortHost {
  readonly network: Pick<TcpPeerNetwork, 'listen' | 'stopListening' | 'unverifiedLinks'>;
  readonly log: Log;
}

/**
 * Keeps the peer port from being more open than the data. A member knows whether it has users only
 * once it has replayed its log or caught up, and they can be enabled at any time.
 */
export class PeerPortGuard implements PeerPortState {
  /** The address that is bound. */
  address: string;
  whyNoPeers: string | undefined;
  readonly #config: MemberConfig;
  readonly #host: PeerPortHost;
  #hasPeers = (): boolean => true;
  #memberCount = (): number => 1;
  #isExposed = false;
  #moving: Promise<void> | undefined;

  constructor(config: MemberConfig, host: PeerPortHost, address: string) {
    this.#config = config;
    this.#host = host;
    this.address = address;
  }

  /**
   * Applies the rule to a member that is about to start. Until then the port must stay reachable,
   * because only there can a founding member that lost its disk hear from its cluster.
   * @throws Error (rejects) if the member needs peer settings.
   */
  async prepare(recovered: Recovered): Promise<void> {
    const hasPeers = mayHavePeers(this.#config, recovered);
    this.#hasPeers = () => hasPeers;
    if (!this.#config.isPeerPortOnlyForPeers) return;
    requirePeerSetting(this.#config, recovered);
    if (!hasPeers) await this.#moveToLoopback();
    const problem = this.#problem();
    if (problem !== undefined) this.#host.log.process('configured', problem);
  }

  /** Applies the rule whenever authentication changes, until the returned function is called. */
  follow(store: FollowedStore, memberCount: () => number): () => Promise<void> {
    this.#memberCount = memberCount;
    const hadPeers = this.#hasPeers();
    this.#hasPeers = () => hadPeers || memberCount() > 1;
    const closing = new AbortController();
    const isProtected = (): boolean =>
      store.auth().enabled || this.#config.clientTls?.caFile !== undefined;
    const move = async (): Promise<void> => {
      // Finish replaying the log first, which may go on to `auth disable`.
      const retries = { retries: Infinity, minTimeout: 50, maxTimeout: 1_000 };
      await pRetry(() => store.confirmLeadership(), { ...retries, signal: closing.signal });
      if (isProtected() && this.#canMove() && !closing.signal.aborted) await this.#moveToLoopback();
      this.#report(isProtected());
    };
    const check = (): void => {
      if (!isProtected() || !this.#canMove()) return this.#report(isProtected());
      move().catch((error) => closing.signal.aborted || this.#host.log.internalError(error));
    };
    const stop = store.onAuthChange(check);
    check();
    return async () => {
      stop();
      closing.abort();
      await this.#moving?.catch(() => {});
    };
  }

  get whyNoAuth(): string | undefined {
    const { peerPort, rootPassword } = this.#config;
    if (peerPort.kind === 'unconfigured' && this.#memberCount() === 1) return undefined;
    // The root password enables authentication at startup, and must not stop an existing member.
    if (rootPassword !== undefined) return undefined;
    const problem = this.#problem();
    return problem && `cannot enable authentication, because ${problem}`;
  }

  status(): ReturnType<PeerPortState['status']> {
    const { peerPort, peerAllowPlaintext } = this.#config;
    const trusted = peerPort.kind === 'onPurpose' ? 'trusted' : undefined;
    return {
      openPeerPort: this.#isExposed ? 'exposed' : trusted,
      unverifiedPeerLinks: peerAllowPlaintext ? this.#host.network.unverifiedLinks : undefined,
    };
  }

  #report(isProtected: boolean): void {
    const { log } = this.#host;
    const problem = isProtected ? this.#problem() : undefined;
    if (problem !== undefined && !this.#isExposed) log.process('peer_port_exposed', problem);
    this.#isExposed = problem !== undefined;
  }

  #problem(): string | undefined {
    const { peerPort } = this.#config;
    return 'problem' in peerPort && this.#moving === undefined ? peerPort.problem : undefined;
  }

  #canMove(): boolean {
    return this.#config.peerPort.kind === 'unconfigured' && !this.#hasPeers();
  }

  #moveToLoopback(): Promise<void> {
    const { network } = this.#host;
    const port = portOf(this.address);
    this.whyNoPeers ??= peerPortAdvice(this.#config, port);
    this.#moving ??= network
      .stopListening()
      // Several members on one host may have the same port at different addresses.
      .then(() => network.listen('127.0.0.1', port).catch(() => network.listen('127.0.0.1', 0)))
      .then((bound) => {
        this.address = formatAddress(bound);
      });
    return this.#moving;
  }
}

/**
 * The former peers of a restored member must reach its port, or they would go on as a second
 * cluster. That is so unless its settings have kept the port on loopback all along.
 */
function mayHavePeers(config: MemberConfig, recovered: Recovered): boolean {
  const { isPeerPortOnlyForPeers, clientTls, peerListen } = config;
  const wasClosed = isPeerPortOnlyForPeers && (clientTls !== undefined || isWildcard(peerListen));
  const isRestored = recovered.identity.origin !== undefined;
  return latestMembers(recovered).length > 1 || (isRestored && !wasClosed);
}

/**
 * @throws Error if a member on a wildcard address has had peers. After a restore or a rollback of
 * its disk, it would seem to be alone and close the port, on which its former peers must reach it to
 * avoid split brain.
 */
function requirePeerSetting(config: MemberConfig, recovered: Recovered): void {
  // A member with client TLS may omit its peer settings, unless the image supplies one.
  const mayOmit = config.clientTls !== undefined && !config.hasPeerSetting;
  if (mayOmit || !isWildcard(config.peerListen)) return;
  const members = latestMembers(recovered);
  const own = members.find(({ memberId }) => memberId === recovered.identity.memberId)?.peerAddress;
  const isKnown = own !== undefined && isReachable(own);
  if (members.length === 1 && !isKnown) return;
  throw new Error(
    `member ${config.name} has had peers but has no peer settings; set LOCKSTEP_PEER_ADVERTISE to the address at which they reach it${isKnown ? `, ${own}` : ', as HOST:PORT'}`,
  );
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
    `to loopback. Restart it with --peer-listen ${address}, --peer-cert-file, --peer-key-file and ` +
    `--peer-trusted-ca-file (on a private network, --peer-listen http://${address} is enough)${update}, ` +
    'and then add the new member'
  );
}
