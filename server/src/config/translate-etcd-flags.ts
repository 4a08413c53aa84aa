import { isLoopback } from './advertise-address.ts';
import {
  type etcdFlagsWithFixedValue,
  etcdIdleFlags,
  etcdRefusedFlags,
  type etcdSettingFlags,
  type etcdSharedFlags,
  etcdSwitches,
} from './etcd-flags.ts';
import { hostPortOf, splitAddress } from './setting-kinds.ts';
import type { RawConfig, SettingKey } from './settings.ts';
import { booleanOf, durationMs } from './units.ts';

/** The result of translating a flag. Its messages are printed after the flag's name. */
interface Translation {
  readonly set?: RawConfig;
  readonly warning?: string;
  readonly problem?: string;
}

/**
 * Translates the value of one etcd flag into settings.
 * @param mode the auto-compaction mode, which determines the retention's unit.
 */
type FlagReader = (value: string, mode: unknown) => Translation;

const sharedFlags: Readonly<Record<(typeof etcdSharedFlags)[number], SettingKey>> = {
  name: 'name',
  'data-dir': 'dataDir',
  'initial-cluster': 'initialCluster',
  'initial-cluster-token': 'initialClusterToken',
  'initial-cluster-state': 'initialClusterState',
  'discovery-srv': 'discoverySrv',
  'discovery-srv-name': 'discoverySrvName',
  'auto-compaction-mode': 'autoCompactionMode',
  'log-level': 'logLevel',
  'max-request-bytes': 'maxRequestBytes',
  'max-txn-ops': 'maxTxnOps',
  'cert-file': 'certFile',
  'key-file': 'keyFile',
  'client-cert-auth': 'clientCertAuth',
  'trusted-ca-file': 'trustedCaFile',
  'client-crl-file': 'clientCrlFile',
  'client-cert-allowed-hostname': 'clientCertAllowedHostname',
  'peer-cert-file': 'peerCertFile',
  'peer-key-file': 'peerKeyFile',
  'peer-client-cert-auth': 'peerClientCertAuth',
  'peer-trusted-ca-file': 'peerTrustedCaFile',
  'peer-crl-file': 'peerCrlFile',
  'peer-cert-allowed-cn': 'peerCertAllowedCn',
  'peer-cert-allowed-hostname': 'peerCertAllowedHostname',
  'tls-min-version': 'tlsMinVersion',
  'tls-max-version': 'tlsMaxVersion',
  'cipher-suites': 'cipherSuites',
  'auth-token': 'authToken',
  'auth-token-ttl': 'authTokenTtl',
  'host-whitelist': 'hostWhitelist',
};

const settings: Readonly<Record<(typeof etcdSettingFlags)[number], FlagReader>> = {
  'listen-client-urls': readClientUrls,
  // Nothing to set here: `withHttpUrls` merges these URLs into the client URLs.
  'listen-client-http-urls': () => ({}),
  'advertise-client-urls': singleUrlReader('advertise'),
  'listen-peer-urls': singleUrlReader('peerListen'),
  'initial-advertise-peer-urls': singleUrlReader('peerAdvertise'),
  'listen-metrics-urls': readMetricsUrls,
  'heartbeat-interval': (value) => ({ set: { heartbeatMs: value } }),
  'election-timeout': (value) => ({ set: { electionMs: value } }),
  'quota-backend-bytes': readQuota,
  'auto-compaction-retention': readRetention,
  'snapshot-catchup-entries': (value) => ({ set: { logEntriesKept: value } }),
  'experimental-snapshot-catchup-entries': (value) => ({ set: { logEntriesKept: value } }),
  'corrupt-check-time': readCorruptCheck,
  'experimental-corrupt-check-time': readCorruptCheck,
  cors: (value) => ({ set: { allowOrigins: value } }),
  debug: booleanFlag((isOn) => (isOn ? { set: { logLevel: 'debug' } } : {})),
  // The self-signed certificate flags are only validated here. `planSelfSigned` applies them.
  'auto-tls': booleanFlag(() => ({})),
  'peer-auto-tls': booleanFlag(() => ({})),
  'self-signed-cert-validity': (value) =>
    /^\d{1,3}$/.test(value) ? {} : { problem: `is "${value}"; expected a number of years` },
  'config-file': () => ({}),
};

const fixedFlags: Readonly<Record<(typeof etcdFlagsWithFixedValue)[number], FlagReader>> = {
  'strict-reconfig-check': fixedFlagReader(
    true,
    'membership changes that would break quorum are always rejected',
  ),
  'pre-vote': fixedFlagReader(true, 'members always use pre-vote'),
  'initial-election-tick-advance': fixedFlagReader(
    true,
    'a single member always elects itself immediately',
  ),
  'unsafe-no-fsync': fixedFlagReader(
    false,
    'every write is synced to disk before it is acknowledged',
  ),
  'enable-v2': fixedFlagReader(false, 'only the v3 API is supported'),
  'enable-grpc-gateway': fixedFlagReader(true, 'the JSON API is always enabled'),
  metrics: (value) =>
    value === 'basic' ? {} : { warning: 'has no effect: /metrics always includes all metrics' },
  proxy: (value) =>
    value === 'off'
      ? {}
      : {
          problem: `is ${value}, but there is no proxy mode; configure clients with the endpoints of all members instead`,
        },
  'log-outputs': (value) =>
    ['default', 'stdout'].includes(value)
      ? {}
      : {
          warning: `is ${value}, but logs are always written to standard output; redirect that instead`,
        },
  'bcrypt-cost': (value) => {
    if (Number(value) === bcryptCost) return {};
    return Number(value) < bcryptCost
      ? { warning: `has no effect: the bcrypt cost is always ${bcryptCost}` }
      : {
          problem: `is ${value}, but the bcrypt cost is always ${bcryptCost}; remove this setting`,
        };
  },
};

const bcryptCost = 10;

/**
 * A reader for each flag. Where two flags set the same setting, the later one here takes
 * precedence, as in etcd.
 */
export const etcdReaders: ReadonlyMap<string, FlagReader> = new Map<string, FlagReader>([
  ...Object.entries(sharedFlags).map(([name, key]): [string, FlagReader] => [
    name,
    (value) => ({ set: { [key]: value } }),
  ]),
  ['log-level', logLevel],
  ['initial-cluster', initialCluster],
  ...Object.entries(settings),
  ...Object.entries(fixedFlags),
  ...Object.entries(etcdIdleFlags).map(([name, why]): [string, FlagReader] => [
    name,
    (value) => (isOff(name, value) ? {} : { warning: `has no effect: ${why}` }),
  ]),
  ...Object.entries(etcdRefusedFlags).map(([name, why]): [string, FlagReader] => [
    name,
    (value) => (isOff(name, value) ? {} : { problem: `is not supported: ${why}` }),
  ]),
]);

function isOff(name: string, value: string): boolean {
  return value === '' || (etcdSwitches.has(name) && booleanOf(value) === false);
}

/** The first URL becomes `listen`, the others `alsoListen`. */
function readClientUrls(value: string): Translation {
  const urls = urlsOf(value);
  const problem = firstProblem(urls);
  if (problem !== undefined) return { problem };
  const [first = '', ...others] = urls;
  return { set: { listen: first, alsoListen: others } };
}

function readMetricsUrls(value: string): Translation {
  const urls = urlsOf(value);
  const problem = firstProblem(urls);
  return problem === undefined ? { set: { metricsListen: urls } } : { problem };
}

function firstProblem(urls: readonly string[]): string | undefined {
  if (urls.length === 0) return urlProblem('');
  return urls.map(urlProblem).find((found) => found !== undefined);
}

/** Reads a setting that takes one address here but a list of URLs in etcd. */
function singleUrlReader(key: SettingKey): FlagReader {
  return (value) => {
    const urls = urlsOf(value);
    const problem = firstProblem(urls);
    if (problem !== undefined) return { problem };
    const used = mostReachable(urls);
    const ignored = urls.filter((url) => url !== used);
    if (ignored.length === 0) return { set: { [key]: used } };
    const warning = `lists ${urls.length} URLs, but only one is supported; using ${used} and ignoring ${ignored.join(', ')}`;
    return { set: { [key]: used }, warning };
  };
}

/** Keeps one URL of each member, which may have several in etcd. */
function initialCluster(value: string): Translation {
  const urls = new Map<string, string[]>();
  for (const entry of urlsOf(value)) {
    const [, name = '', url = ''] = /^([^=]+)=(\w+:\/\/.*)$/.exec(entry) ?? [];
    // Pass a value without URLs through unchanged. It wasn't written for etcd, so a duplicate name
    // is a mistake that validation should report.
    if (url === '') return { set: { initialCluster: value } };
    urls.getOrInsert(name, []).push(url);
  }
  const kept = [...urls].map(([name, all]) => `${name}=${mostReachable(all)}`);
  const ignored = urlsOf(value).filter((entry) => !kept.includes(entry));
  if (ignored.length === 0) return { set: { initialCluster: value } };
  const warning = `lists multiple URLs for the same member, but only one is supported; ignoring ${ignored.join(', ')}`;
  return { set: { initialCluster: kept.join(',') }, warning };
}

function mostReachable(urls: readonly string[]): string {
  return urls.find(isRoutable) ?? urls.find(isNonLoopback) ?? urls[0] ?? '';
}

function isRoutable(url: string): boolean {
  return isNonLoopback(url) && !['0.0.0.0', '::'].includes(hostOf(url));
}

function isNonLoopback(url: string): boolean {
  return !isLoopback(hostOf(url));
}

function hostOf(url: string): string {
  const address = hostPortOf(url);
  return typeof address === 'string' ? splitAddress(address).host : '';
}

function urlsOf(value: string): string[] {
  const parts = value.split(',').map((url) => url.trim());
  return [...new Set(parts)].filter((url) => url !== '');
}

/**
 * Returns why the URL is invalid, if it is. Both http and https pass, because `address-schemes.ts`
 * checks the scheme against the certificates.
 */
function urlProblem(url: string): string | undefined {
  if (url === '') return 'must contain a URL, for example http://127.0.0.1:2379';
  if (/^["']/.test(url)) return `is ${url}, including the quotation marks; remove them`;
  if (!url.includes('://')) return `is "${url}", which is not a URL; use http://${url}`;
  const address = hostPortOf(url);
  return typeof address === 'string' ? undefined : address.problem;
}

function readQuota(value: string): Translation {
  // As in etcd, 0 means the default.
  if (value === '0') return {};
  if (!/^-\d+$/.test(value)) return { set: { quotaBytes: value } };
  return { warning: `is ${value}, but the quota cannot be disabled; using the default quota` };
}

/**
 * The retention is a duration or a number of revisions, depending on the mode; 0 keeps all history.
 * As in etcd, a duration without a unit is in hours.
 */
function readRetention(value: string, mode: unknown): Translation {
  if (String(mode).trim().toLowerCase() === 'revision') {
    return { set: { autoCompactionRevisions: value === '0s' ? 0 : value } };
  }
  const ms = durationMs(/^\d+$/.test(value) ? `${value}h` : value);
  if (ms === undefined)
    return { problem: `is "${value}"; use a duration such as 30m or 1h30m, or a number of hours` };
  return { set: { autoCompactionRetentionMs: ms } };
}

/** etcd's levels `dpanic` and `panic` end the process, as `fatal` does here. */
function logLevel(value: string): Translation {
  return { set: { logLevel: /^d?panic$/i.test(value) ? 'fatal' : value } };
}

function readCorruptCheck(value: string): Translation {
  // In an etcd configuration file, a bare number means nanoseconds.
  const ms = durationMs(/^\d+$/.test(value) ? `${value}ns` : value);
  if (ms === undefined) return { problem: `is "${value}"; use a duration such as 4h` };
  if (ms > 0) return { set: { hashCheckMs: ms } };
  return {
    warning: 'has no effect: members always compare their state periodically (see --hash-check-ms)',
  };
}

function fixedFlagReader(which: boolean, what: string): FlagReader {
  return booleanFlag((isOn) => (isOn === which ? {} : { warning: `has no effect: ${what}` }));
}

function booleanFlag(meaning: (isOn: boolean) => Translation): FlagReader {
  return (value) => {
    const isOn = booleanOf(value);
    return isOn === undefined ? { problem: `is "${value}"; use true or false` } : meaning(isOn);
  };
}
