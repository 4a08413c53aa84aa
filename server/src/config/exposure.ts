/**
 * The rule for every port: if credentials protect the data, a port that gives access to it
 * authenticates its callers, stays on loopback, or is open on purpose.
 */
import { plaintextUrl } from './address-schemes.ts';
import { isImageDefault, isLoopback, portOf } from './advertise-address.ts';
import type { Diagnostics } from './initial-cluster.ts';
import { splitAddress } from './setting-kinds.ts';
import type { RawConfig, SettingWording } from './settings.ts';
import type { TlsConfig } from './tls.ts';

export interface Port {
  /** The listen addresses, as host:port. */
  readonly addresses: readonly string[];
  readonly authenticates: boolean;
  /** True if a setting says that the port needs no credentials. */
  readonly isOnPurpose: boolean;
}

/** Returns true if the port breaks the rule as soon as credentials protect the data behind it. */
export function isOpenToAnyone({ addresses, authenticates, isOnPurpose }: Port): boolean {
  if (authenticates || isOnPurpose) return false;
  return addresses.some((address) => !isLoopback(splitAddress(address).host));
}

export type PeerPortAccess =
  /** The port uses TLS or listens on loopback. */
  | { readonly kind: 'closed' }
  /** A peer setting has an `http://` URL. */
  | { readonly kind: 'onPurpose' }
  /**
   * Anyone can connect. Without any peer setting, the port is `unconfigured` and may move to
   * loopback. `problem` names the port and the remedies.
   */
  | { readonly kind: 'open' | 'unconfigured'; readonly problem: string };

export interface MemberExposure {
  /** Who can connect to the peer port. */
  readonly peerPort: PeerPortAccess;
  /**
   * True if clients need TLS or a password, and no peer settings are configured. The peer port then
   * binds to loopback as long as there are no peers.
   */
  readonly isPeerPortOnlyForPeers?: boolean | undefined;
  /**
   * True if only the container image has put the client port on the network. The member then exits
   * unless authentication is enabled.
   */
  readonly requiresAuth?: boolean | undefined;
}

interface Credentials extends TlsConfig {
  readonly rootPassword?: string | undefined;
}

interface MemberPorts extends Credentials {
  readonly peerListen: string;
  readonly peerAllowPlaintext?: boolean | undefined;
}

const peerKeys = ['peerListen', 'peerAdvertise', 'initialCluster', 'join', 'discoverySrv'] as const;

/** Returns what the settings say about a member's ports. Only its data says if it has users. */
export function memberExposure(
  ports: MemberPorts,
  raw: RawConfig,
  { nameOf, warnings }: Diagnostics,
): MemberExposure {
  const { clientTls } = ports;
  const peerPort = peerPortAccess(ports, raw, nameOf);
  const requiresAuth = isImageDefault('listen', nameOf) && clientTls?.caFile === undefined;
  const guardsClients = hasCredentials(ports) || clientTls !== undefined || requiresAuth;
  // With credentials, the member reports this itself once it knows whether its cluster is new.
  if (peerPort.kind === 'open' && clientTls !== undefined && !hasCredentials(ports))
    warnings.push(peerPort.problem);
  return {
    peerPort,
    ...(peerPort.kind === 'unconfigured' && guardsClients && { isPeerPortOnlyForPeers: true }),
    ...(requiresAuth && { requiresAuth }),
  };
}

function peerPortAccess(
  { peerListen, peerTls, peerAllowPlaintext = false }: MemberPorts,
  raw: RawConfig,
  nameOf: SettingWording,
): PeerPortAccess {
  const isOnPurpose = plaintextUrl('peer', raw) !== undefined;
  // `--peer-auto-tls` verifies nobody, but is an explicit choice with a warning of its own.
  const authenticates = peerTls !== undefined && !peerAllowPlaintext;
  if (!isOpenToAnyone({ addresses: [peerListen], authenticates, isOnPurpose }))
    return { kind: isOnPurpose ? 'onPurpose' : 'closed' };
  const danger = `anyone who can reach the peer port ${peerListen} can act as a member, without credentials`;
  if (peerAllowPlaintext) {
    const remedy = `Remove ${nameOf('peerAllowPlaintext')} once every member has its peer certificate`;
    return { kind: 'open', problem: `${danger}. ${remedy}` };
  }
  const setting = isImageDefault('peerListen', nameOf)
    ? 'LOCKSTEP_PEER_LISTEN'
    : nameOf('peerListen');
  const isConfigured = peerKeys.some(
    (key) => raw[key] !== undefined && !isImageDefault(key, nameOf),
  );
  const problem = `${danger}. Use peer TLS (${nameOf('peerCertFile')}) or, on a private network, set ${setting} to http://${peerListen}`;
  if (isConfigured) return { kind: 'open', problem };
  const loopback = `127.0.0.1:${portOf(peerListen)}`;
  return { kind: 'unconfigured', problem: `${problem}. For a sole member, ${loopback} works too` };
}

type Protection = MemberExposure & Credentials;

/** Returns true if the settings alone make clients present credentials. */
function hasCredentials({ rootPassword, clientTls }: Credentials): boolean {
  return rootPassword !== undefined || clientTls?.caFile !== undefined;
}

/** Returns the problem of a peer port that is open although the settings ask for credentials. */
export function peerPortProblem(config: Protection): string | undefined {
  const { peerPort } = config;
  return peerPort.kind === 'open' && hasCredentials(config) ? peerPort.problem : undefined;
}

/** Returns why a member must not create a cluster. One that has a cluster always starts. */
export function whyNoNewCluster(
  config: Protection & { readonly join: readonly string[] | undefined },
): string | undefined {
  const problem = config.join === undefined ? peerPortProblem(config) : undefined;
  return problem && `cannot create a cluster with credentials, because ${problem}`;
}

interface GatewayPorts extends Pick<TlsConfig, 'clientTls'> {
  readonly addresses: readonly string[];
  readonly upstreamCertFile: string | undefined;
  readonly allowAnonymous: boolean;
}

/**
 * Returns why a gateway must not serve an upstream cluster that has no users: anonymous callers
 * would have the access of its certificate.
 */
export function whyUpstreamNeedsUsers(
  { addresses, clientTls, upstreamCertFile, allowAnonymous: isOnPurpose }: GatewayPorts,
  nameOf: SettingWording,
): string | undefined {
  const port = { addresses, authenticates: clientTls?.caFile !== undefined, isOnPurpose };
  if (upstreamCertFile === undefined || !isOpenToAnyone(port)) return undefined;
  return (
    `the upstream cluster has no users, so anyone who can reach ${addresses.join(' or ')} would ` +
    `have the access of the gateway's certificate. Enable authentication upstream, require client ` +
    `certificates with ${nameOf('trustedCaFile')} or, on a private network, set ${nameOf('allowAnonymous')}`
  );
}
