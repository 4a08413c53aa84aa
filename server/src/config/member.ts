/** The configuration of a member. */
import { limits } from '@lockstep/client/internal/protocol';
import { schemeProblems, tlsMetricsAddresses } from './address-schemes.ts';
import {
  hostPart,
  isWildcard,
  portOf,
  reachableAddress,
  usesImageDefault,
  wildcardProblem,
} from './advertise-address.ts';
import { ConfigError } from './config-error.ts';
import { type MemberExposure, memberExposure } from './exposure.ts';
import { checkCluster, type Diagnostics, joinAddressesOf } from './initial-cluster.ts';
import { type ClusterEntry, isSameAddress } from './setting-kinds.ts';
import type { AuthConfig } from './settings.ts';
import {
  type AutoCompactionMode,
  asFlag,
  defaults,
  type InitialClusterState,
  type LogLevel,
  parseSettings,
  type RawConfig,
  type SettingWording,
} from './settings.ts';
import { type TlsConfig, tlsConfig } from './tls.ts';
import { upstreamKeys } from './upstream-settings.ts';

export interface MemberConfig extends AuthConfig, TlsConfig, MemberExposure {
  /** Unique within the cluster. */
  readonly name: string;
  readonly dataDir: string;
  /** The client port: the address to listen on, and the address that clients connect to. */
  readonly listen: string;
  readonly advertise: string;
  /** Additional listen addresses for clients. */
  readonly alsoListen: readonly string[];
  /** Listen addresses that serve only `/metrics` and the health checks. */
  readonly metricsListen: readonly string[];
  /** The `metricsListen` addresses that use TLS. They share the client port's certificates. */
  readonly metricsTls: readonly string[];
  /** The peer port: the address to listen on, and the address that other members connect to. */
  readonly peerListen: string;
  readonly peerAdvertise: string;
  /** True if a fixed peer address is configured, which other members may already know. */
  readonly hasPeerSetting?: boolean | undefined;
  /** True while the cluster moves to peer TLS, so that members without it can still connect. */
  readonly peerAllowPlaintext?: boolean | undefined;
  /** The initial members, including this one, sorted by name. Empty when using DNS discovery. */
  readonly initialCluster: readonly ClusterEntry[];
  /** `existing` if this member joins a running cluster. */
  readonly initialClusterState: InitialClusterState;
  /** Peer addresses of the running cluster to join; undefined for an initial member. */
  readonly join: readonly string[] | undefined;
  /**
   * The domain whose SRV records list the members, and the service name suffix used in those
   * records.
   */
  readonly discoverySrv?: string | undefined;
  readonly discoverySrvName?: string | undefined;
  /** Distinguishes clusters with the same initial members. */
  readonly initialClusterToken: string;
  /** Additional origins and host names that browsers may use. */
  readonly allowOrigins: readonly string[];
  /** Additional host names that clients may use to read keys from this member without TLS. */
  readonly hostWhitelist: readonly string[];
  /** The cluster's name and color in the console, such as `production:red`. */
  readonly consoleLabel?: string | undefined;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly walSegmentBytes: number;
  /** Minimum growth of the log between two snapshots. */
  readonly snapshotBytesMin: number;
  /** Maximum number and total size of applied log entries kept in memory. */
  readonly logEntriesKept: number;
  readonly logBytesKept: number;
  /** Once uncommitted proposals exceed this many bytes, writes fail with `too_many_requests`. */
  readonly uncommittedBytesMax: number;
  /**
   * Once the estimated memory used by keys, history and leases exceeds this quota, writes that add
   * data fail with `no_space`.
   */
  readonly quotaBytes: number;
  readonly autoCompactionMode: AutoCompactionMode;
  /** How long history is kept in `periodic` mode; 0 keeps all history. */
  readonly autoCompactionRetentionMs: number;
  /** How many revisions are kept in `revision` mode; 0 keeps all history. */
  readonly autoCompactionRevisions: number;
  /** Size limit for the archive of compacted values; 0 disables the archive. */
  readonly archiveBytes: number;
  readonly archiveRetentionMs?: number | undefined;
  readonly maxRequestBytes?: number | undefined;
  readonly maxTxnOps?: number | undefined;
  readonly hashCheckMs: number;
  /** Caps the cluster version for as long as any member has this setting. */
  readonly clusterVersionMax?: number | undefined;
  readonly logLevel: LogLevel;
  /** The root password. If set, authentication is enabled when a new cluster starts. */
  readonly rootPassword?: string | undefined;
  /** Warnings about settings that are valid but not recommended. */
  readonly warnings: readonly string[];
}

type MemorySize = Exclude<keyof MemorySizes, 'quotaBytesMax'> | 'quotaBytes';

/** The minimum election timeout in heartbeats, so that losing a few doesn't cause an election. */
const heartbeatsPerElectionMin = 5;

/**
 * Validates the given settings and adds the defaults.
 * @param heapBytesMax heap limit of the process, which bounds the quota and the default sizes of
 * the log.
 * @throws ConfigError with all problems.
 */
export function resolveConfig(
  raw: RawConfig,
  heapBytesMax = Number.POSITIVE_INFINITY,
  nameOf: SettingWording = asFlag,
  rootPassword?: string,
): MemberConfig {
  const given = {
    ...parseSettings(raw, nameOf),
    ...(rootPassword !== undefined && { rootPassword }),
  };
  const problems: string[] = [];
  const warnings: string[] = [];
  const peerListen = given.peerListen ?? defaultPeerListen(given.listen, problems, nameOf);
  const advertised = given.peerAdvertise ?? inferPeerAdvertise(given, peerListen);
  const peerAdvertise = listedAddress(reachableAddress(advertised ?? peerListen), given);
  const own = {
    listen: given.listen,
    advertise: reachableAddress(given.advertise ?? given.listen, peerAdvertise),
    peerListen,
    peerAdvertise,
  };
  const diagnostics: Diagnostics = { problems, warnings, nameOf };
  const gatewayOnlyKey = upstreamKeys.find((key) => raw[key] !== undefined);
  if (gatewayOnlyKey !== undefined) {
    problems.push(
      `${nameOf(gatewayOnlyKey)} applies only to gateways; a member has no upstream cluster`,
    );
  }
  const hasRetention =
    raw.autoCompactionRetentionMs !== undefined || raw.autoCompactionRevisions !== undefined;
  if (hasRetention && raw.archiveBytes === undefined && raw.archiveRetentionMs === undefined) {
    warnings.push(
      'overwritten and deleted values remain in the archive and in backups after ' +
        'automatic compaction, with no time limit. To limit this, set ' +
        `${nameOf('archiveRetentionMs')} or ${nameOf('archiveBytes')} (0 disables the archive)`,
    );
  }
  const join = joinAddressesOf(given, diagnostics);
  const isDiscovered = given.discoverySrv !== undefined;
  const defaultEntries = isDiscovered ? [] : [{ name: given.name, address: own.peerAdvertise }];
  const entries = given.initialCluster ?? defaultEntries;
  const isSingle = join === undefined && entries.length === 1;
  const initialCluster = isSingle
    ? entries.map(({ name, address }) => ({ name, address: reachableAddress(address) }))
    : entries;
  if (!isDiscovered) {
    const place = { ...own, isAdvertised: advertised !== undefined, isNew: join === undefined };
    checkCluster(initialCluster, given.name, place, diagnostics);
  }
  checkWildcards({ ...given, peerListen, peerAdvertise: advertised }, own, isSingle, diagnostics);
  if (isSameAddress(own.listen, peerListen) && portOf(peerListen) !== 0) {
    problems.push(
      `${nameOf('listen')} and ${nameOf('peerListen')} are both ${peerListen}; use different ports`,
    );
  }
  if (given.electionMs < heartbeatsPerElectionMin * given.heartbeatMs) {
    problems.push(
      `${nameOf('electionMs')} is ${given.electionMs}; it must be at least ${heartbeatsPerElectionMin} times ` +
        `${nameOf('heartbeatMs')}, so ${heartbeatsPerElectionMin * given.heartbeatMs} or more`,
    );
  }
  const tls = tlsConfig(given, diagnostics);
  const exposure = memberExposure({ ...given, ...tls, peerListen }, raw, diagnostics);
  problems.push(...schemeProblems(raw, nameOf));
  if (problems.length > 0) throw new ConfigError(problems);
  return {
    ...given,
    ...own,
    hasPeerSetting: portOf(given.peerAdvertise ?? given.peerListen ?? ':0') !== 0,
    ...exposure,
    initialClusterState: join === undefined ? 'new' : 'existing',
    join,
    ...tls,
    metricsTls: tlsMetricsAddresses(raw),
    autoCompactionMode: keepsAllHistory(given) ? 'off' : given.autoCompactionMode,
    ...resolveMemorySizes(given, heapBytesMax, diagnostics),
    ...clampLimit(
      'maxRequestBytes',
      given,
      [limits.requestBytesMax, 10 * 1024 * 1024],
      diagnostics,
    ),
    ...clampLimit(
      'maxTxnOps',
      given,
      [limits.txnOperationsMax, limits.largeTxnWritesMax],
      diagnostics,
    ),
    initialCluster: [...initialCluster].sort((a, b) => (a.name < b.name ? -1 : 1)),
    warnings,
  };
}

/**
 * Clamps a request limit to its supported range, with a warning. The minimum is the default, which
 * Lockstep clients rely on. Out-of-range values aren't rejected because etcd configuration files
 * may contain them.
 */
function clampLimit(
  key: 'maxRequestBytes' | 'maxTxnOps',
  given: Pick<MemberConfig, typeof key>,
  [least, most]: readonly [number, number],
  { warnings, nameOf }: Diagnostics,
): Pick<MemberConfig, typeof key> {
  const value = given[key];
  if (value === undefined) return {};
  const used = Math.max(least, Math.min(value, most));
  if (used !== value)
    warnings.push(
      `${nameOf(key)} is ${value}, outside the supported range of ${least} to ${most}; using ${used}`,
    );
  return { [key]: used };
}

/**
 * Returns the sizes that depend on available memory. Of those set explicitly, only the quota is
 * ever reduced.
 */
function resolveMemorySizes(
  given: { readonly [Key in MemorySize]?: number | undefined },
  heapBytesMax: number,
  { warnings, nameOf }: Diagnostics,
): Pick<MemberConfig, MemorySize> {
  const { quotaBytesMax, ...sizes } = memorySizes(heapBytesMax);
  const { quotaBytes = defaults.quotaBytes } = given;
  if (given.quotaBytes !== undefined && quotaBytes > quotaBytesMax) {
    warnings.push(
      `${nameOf('quotaBytes')} is ${quotaBytes}, but the quota was reduced to ${quotaBytesMax} ` +
        'to fit in the heap. For the full quota, run the member on a host with enough memory ' +
        `and set NODE_OPTIONS=--max-old-space-size=${Math.ceil((2 * quotaBytes) / 2 ** 20)}`,
    );
  }
  return {
    quotaBytes: Math.min(quotaBytes, quotaBytesMax),
    walSegmentBytes: given.walSegmentBytes ?? sizes.walSegmentBytes,
    snapshotBytesMin: given.snapshotBytesMin ?? sizes.snapshotBytesMin,
    logBytesKept: given.logBytesKept ?? sizes.logBytesKept,
    uncommittedBytesMax: given.uncommittedBytesMax ?? sizes.uncommittedBytesMax,
  };
}

/**
 * Returns the address of this member in the initial cluster if it listens on all addresses with the
 * same port.
 */
function inferPeerAdvertise(
  { name, initialCluster }: { name: string; initialCluster?: ClusterEntry[] | undefined },
  peerListen: string,
): string | undefined {
  const entry = initialCluster?.find((one) => one.name === name);
  const isSame = isWildcard(peerListen) && portOf(entry?.address ?? ':0') === portOf(peerListen);
  return isSame ? entry?.address : undefined;
}

/**
 * Returns this member's address as written in the initial cluster, the form that all members know.
 */
function listedAddress(
  address: string,
  { name, initialCluster = [] }: { name: string; initialCluster?: ClusterEntry[] | undefined },
): string {
  const listed = initialCluster.find((one) => one.name === name)?.address;
  return listed !== undefined && isSameAddress(listed, address) ? listed : address;
}

/** As in etcd, a retention of 0 disables compaction. */
function keepsAllHistory(
  given: Pick<MemberConfig, `autoCompaction${'Mode' | 'RetentionMs' | 'Revisions'}`>,
): boolean {
  const { autoCompactionMode, autoCompactionRetentionMs, autoCompactionRevisions } = given;
  const kept =
    autoCompactionMode === 'revision' ? autoCompactionRevisions : autoCompactionRetentionMs;
  return kept === 0;
}

/**
 * Reports wildcard advertise addresses. The peer address of a multi-member cluster is an error,
 * since members couldn't reach each other. Any other is a warning, except for the image's defaults
 * on a single member, whose address Lockstep's clients ignore.
 */
function checkWildcards(
  given: Parameters<typeof wildcardProblem>[1],
  own: { readonly advertise: string; readonly peerAdvertise: string },
  isSingle: boolean,
  { problems, warnings, nameOf }: Diagnostics,
): void {
  for (const key of ['advertise', 'peerAdvertise'] as const) {
    const message = wildcardProblem(key, given, nameOf);
    if (message === undefined || (isSingle && usesImageDefault(key, given, nameOf))) continue;
    if (key === 'peerAdvertise' && !isSingle) problems.push(message);
    else warnings.push(`${message} (using ${own[key]} for now)`);
  }
}

function defaultPeerListen(listen: string, problems: string[], nameOf: SettingWording): string {
  const port = portOf(listen);
  if (port === 65_535) {
    problems.push(
      `${nameOf('listen')} uses port 65535, so the default peer port (client port + 1) is out of range; set ${nameOf('peerListen')}`,
    );
  }
  // With port 0, the system chooses both ports.
  return `${hostPart(listen)}:${port === 0 || port === 65_535 ? port : port + 1}`;
}

const mebibyte = 1024 * 1024;

/** V8's heap limit includes its young generation, which cannot hold the state of the store. */
const youngGenerationBytes = 48 * mebibyte;
/** Reserved for the program itself and in-flight requests. */
const programBytes = 64 * mebibyte;

/**
 * The share of the heap for each kind of in-memory log entry: those replayed at startup, those kept
 * for slow members, and uncommitted ones. Small entries take four times their encoded size.
 */
const logHeapFraction = 1 / 32;
const logBytesMin = 2 * mebibyte;

interface MemorySizes {
  /** The upper limit for the quota, and also its default if below 2 GiB. */
  readonly quotaBytesMax: number;
  readonly walSegmentBytes: number;
  readonly snapshotBytesMin: number;
  readonly logBytesKept: number;
  readonly uncommittedBytesMax: number;
}

/** Returns the highest quota and the default sizes of the log for a heap limit. */
function memorySizes(heapBytesMax: number): MemorySizes {
  const usableBytes = heapBytesMax - Math.min(youngGenerationBytes, heapBytesMax / 4);
  // Give the state at most half of the heap, because deleting all keys takes almost as much memory
  // again until the history is compacted.
  const stateBytes = Math.min(0.5 * usableBytes, 0.6 * (usableBytes - programBytes));
  // Round down to a multiple of 8, because WAL frames are aligned to 8 bytes.
  const logBytes = Math.max(logBytesMin, 8 * Math.floor((usableBytes * logHeapFraction) / 8));
  return {
    quotaBytesMax: Math.max(mebibyte, Math.floor(stateBytes)),
    walSegmentBytes: Math.min(logBytes, defaults.walSegmentBytes),
    snapshotBytesMin: Math.min(logBytes / 2, defaults.snapshotBytesMin),
    logBytesKept: Math.min(logBytes, defaults.logBytesKept),
    uncommittedBytesMax: Math.min(logBytes, defaults.uncommittedBytesMax),
  };
}

/**
 * Returns the largest state that fits in the heap, without the safety margin of the maximum quota.
 */
export function stateBytesMax(heapBytesMax: number): number {
  return 1.25 * memorySizes(heapBytesMax).quotaBytesMax;
}
