/**
 * The configuration of a gateway, which serves clients over an existing etcd cluster and stores
 * nothing itself.
 */
import { schemeProblems, tlsMetricsAddresses } from './address-schemes.ts';
import {
  isWildcard,
  reachableAddress,
  usesImageDefault,
  wildcardProblem,
} from './advertise-address.ts';
import { ConfigError } from './config-error.ts';
import { whyUpstreamNeedsUsers } from './exposure.ts';
import type { Diagnostics } from './initial-cluster.ts';
import type { MemberConfig } from './member.ts';
import { splitAddress } from './setting-kinds.ts';
import {
  asFlag,
  parseSettings,
  type RawConfig,
  type SettingKey,
  type SettingSource,
  type SettingWording,
  settingKeys,
} from './settings.ts';
import { tlsConfig } from './tls.ts';
import { upstreamKeys } from './upstream-settings.ts';

/** The PEM files for connections to the etcd cluster. */
export interface UpstreamTls {
  /** The certificate that the gateway presents, and its key. */
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  /** The CA certificates used to verify the cluster's members; undefined uses Node's defaults. */
  readonly caFile?: string | undefined;
}

/** The settings that a gateway has in common with a member. */
const sharedKeys = [
  ...(['name', 'listen', 'advertise', 'alsoListen', 'metricsListen'] as const),
  ...(['allowOrigins', 'hostWhitelist', 'consoleLabel', 'logLevel'] as const),
] as const;

const tlsKeys = [
  ...(['certFile', 'keyFile', 'trustedCaFile', 'clientCertAuth', 'clientCrlFile'] as const),
  ...(['clientCertAllowedCn', 'clientCertAllowedHostname'] as const),
  ...(['tlsMinVersion', 'tlsMaxVersion', 'cipherSuites'] as const),
] as const;

const tlsFileKeys = ['upstreamCertFile', 'upstreamKeyFile', 'upstreamTrustedCaFile'] as const;

const gatewayKeys: ReadonlySet<SettingKey> = new Set([...sharedKeys, ...tlsKeys, ...upstreamKeys]);

export interface GatewayConfig
  extends Pick<
    MemberConfig,
    (typeof sharedKeys)[number] | 'metricsTls' | 'clientTls' | 'warnings'
  > {
  /**
   * The members of the etcd cluster as `http://host:port` or `https://host:port`, without
   * duplicates.
   */
  readonly upstream: readonly string[];
  /** Undefined if all connections are plaintext. */
  readonly upstreamTls?: UpstreamTls | undefined;
  /** Set if the gateway must not serve an upstream cluster that has no users. Says why. */
  readonly whyUsersNeeded?: string | undefined;
  /** Cache size for replies to serializable reads; 0 disables the cache. */
  readonly cacheBytes: number;
}

export interface GatewaySources {
  /** Returns the name of a setting in messages. */
  readonly nameOf?: SettingWording | undefined;
  /** Returns where a setting was given; undefined if it was derived from another setting. */
  readonly sourceOf?: ((key: SettingKey) => SettingSource | undefined) | undefined;
}

/**
 * Validates a gateway's settings and adds the defaults. A member-only setting is rejected on the
 * command line, but ignored with a warning in the environment or a file, which may be shared with a
 * member on the same host.
 * @throws ConfigError with all problems.
 */
export function resolveGatewayConfig(
  raw: RawConfig,
  { nameOf = asFlag, sourceOf = () => 'flag' }: GatewaySources = {},
): GatewayConfig {
  const memberOnlyKeys = settingKeys.filter(
    (key) => raw[key] !== undefined && !gatewayKeys.has(key),
  );
  const givenIn = (...sources: (SettingSource | undefined)[]): string[] =>
    memberOnlyKeys.filter((key) => sources.includes(sourceOf(key))).map(nameOf);
  const refused = givenIn('flag');
  const ignored = givenIn('variable', 'file');
  const problems =
    refused.length === 0
      ? []
      : [
          `${refused.join(', ')} cannot be combined with ${nameOf('upstream')}: a gateway is not a cluster member and stores no data`,
        ];
  const warnings =
    ignored.length === 0 ? [] : [`ignoring ${ignored.join(', ')} because a gateway stores no data`];
  const found: Diagnostics = { problems, warnings, nameOf };
  const own: RawConfig = Object.fromEntries([...gatewayKeys].map((key) => [key, raw[key]]));
  const given = parseOrThrow(own, found);
  const advertise = reachableAddress(given.advertise ?? given.listen);
  const wildcard = wildcardProblem('advertise', given, nameOf);
  if (wildcard !== undefined && !usesImageDefault('advertise', given, nameOf))
    warnings.push(`${wildcard} (using ${advertise} for now)`);
  const { clientTls } = tlsConfig(given, found);
  problems.push(...schemeProblems(own, nameOf));
  const upstream = upstreamOf(given, found);
  const addresses = [given.listen, ...given.alsoListen];
  refuseSelfUpstream(addresses, upstream.upstream, found);
  if (problems.length > 0) throw new ConfigError(problems);
  const { name, listen, alsoListen, metricsListen, allowOrigins, hostWhitelist, logLevel } = given;
  const { upstreamCertFile, allowAnonymous = false } = given;
  const ports = { addresses, clientTls, upstreamCertFile, allowAnonymous };
  const whyUsersNeeded = whyUpstreamNeedsUsers(ports, nameOf);
  return {
    name,
    listen,
    advertise,
    alsoListen,
    metricsListen,
    metricsTls: tlsMetricsAddresses(own),
    allowOrigins,
    hostWhitelist,
    ...(given.consoleLabel === undefined ? {} : { consoleLabel: given.consoleLabel }),
    logLevel,
    warnings,
    clientTls,
    ...upstream,
    ...(whyUsersNeeded !== undefined && { whyUsersNeeded }),
    cacheBytes: given.cacheBytes ?? 0,
  };
}

type ParsedSettings = ReturnType<typeof parseSettings>;

/** Parses the gateway's settings. @throws ConfigError, which includes earlier `problems`. */
function parseOrThrow(own: RawConfig, { problems, nameOf }: Diagnostics): ParsedSettings {
  try {
    return parseSettings(own, nameOf);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    throw new ConfigError([...problems, ...error.problems]);
  }
}

function upstreamOf(
  given: ParsedSettings,
  { problems, nameOf }: Diagnostics,
): Pick<GatewayConfig, 'upstream' | 'upstreamTls'> {
  const { upstream = [], upstreamCertFile: certFile, upstreamKeyFile: keyFile } = given;
  const caFile = given.upstreamTrustedCaFile;
  if (upstream.length === 0) problems.push(`a gateway requires ${nameOf('upstream')}`);
  const [has, lacks] =
    certFile === undefined
      ? (['upstreamKeyFile', 'upstreamCertFile'] as const)
      : (['upstreamCertFile', 'upstreamKeyFile'] as const);
  if ((certFile === undefined) !== (keyFile === undefined)) {
    problems.push(`${nameOf(has)} also requires ${nameOf(lacks)}`);
  }
  const file = tlsFileKeys.find((key) => given[key] !== undefined);
  const scheme = file === undefined ? 'http' : 'https';
  const urls = [
    ...new Set(upstream.map((one) => (/^https?:/.test(one) ? one : `${scheme}://${one}`))),
  ];
  for (const url of urls.filter((one) => file !== undefined && one.startsWith('http:'))) {
    problems.push(
      `${url} in ${nameOf('upstream')} is a plaintext URL, but ${nameOf(file ?? 'upstream')} ` +
        `requires TLS; use ${url.replace('http:', 'https:')}, or remove ${nameOf(file ?? 'upstream')}`,
    );
  }
  const isTls = urls.some((url) => url.startsWith('https:'));
  return { upstream: urls, upstreamTls: isTls ? { certFile, keyFile, caFile } : undefined };
}

/**
 * Rejects an upstream endpoint that is the gateway's own address. This is an easy mistake, because
 * etcd on the same host often uses the gateway's default port.
 */
function refuseSelfUpstream(
  listening: readonly string[],
  upstream: readonly string[],
  { problems, nameOf }: Diagnostics,
): void {
  for (const url of upstream) {
    const other = splitAddress(url.replace(/^https?:\/\//, ''));
    const isLocal = /^(localhost|127\.0\.0\.1|::1)$/.test(other.host);
    const own = listening.find((address) => {
      const { host, port } = splitAddress(address);
      return port === other.port && (host === other.host || (isLocal && isWildcard(address)));
    });
    if (own === undefined) continue;
    problems.push(
      `${nameOf('upstream')} includes ${url}, which is the gateway's own listen address; choose another port with ${nameOf('listen')}`,
    );
  }
}
