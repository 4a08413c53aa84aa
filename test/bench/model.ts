import type { Server } from '../support/processes/server.ts';
import type { Shares } from './cpu-shares.ts';

export type StoreName = 'lockstep' | 'etcd';
/** `gateway` is an etcd cluster with a Lockstep gateway, at which the clients connect. */
export type SystemName = StoreName | 'gateway';
/** Returns the store whose protocol the clients of a system use. */
export function protocolOf(system: SystemName): StoreName {
  return system === 'gateway' ? 'lockstep' : system;
}

/** The system of a row; `released` is the compared release. */
export type MeasuredSystem = SystemName | 'released';
/** `lock` acquires and releases a lock without contention. */
export type Operation = 'put' | 'get' | 'watch' | 'lock';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
  /** The certificate of the authority (PEM), if the server uses TLS. */
  readonly ca?: string;
}

export interface Scenario {
  readonly operation: Operation;
  readonly members: number;
  readonly connections: number;
  /**
   * The load on each connection: the requests in flight; for `watch`, the number of watches; for
   * `lock`, the number of workers. With one connection each has a separate lock; with several, all
   * contend for one.
   */
  readonly perConnection: number;
  readonly valueBytes: number;
  /** Whether clients connect with TLS. */
  readonly tls: boolean;
  /** Operations per second of each worker; 0 for as many as possible. Only for `lock`. */
  readonly rate: number;
  /** The latency added between all processes; 0 for plain loopback. */
  readonly roundTripMs: number;
  /** The latency added to each durable write. */
  readonly diskMs?: number;
  /** How long a contender holds the lock. */
  readonly taskMs?: number;
}

export interface Cluster {
  readonly system: SystemName;
  /** The client addresses, starting with the leader's. */
  readonly endpoints: readonly [Endpoint, ...Endpoint[]];
  /** The started processes. Measurements include their child processes. */
  readonly pids: readonly number[];
  /** In the order of the endpoints. */
  readonly servers: readonly Server[];
  /** Writes these keys with one value. */
  fill(keys: readonly string[], value: string): Promise<void>;
  revision(): Promise<number>;
  stop(): Promise<void>;
}

/** How the load is generated. */
export interface LoadStyle {
  readonly driver: DriverName;
  /** For watches: the limit of puts that were sent but not yet delivered to every watch. */
  readonly putsUnderWay: number;
}

/**
 * `frames` sends prepared frames in the system's own protocol, and `grpc` in etcd's. `numbered`
 * sends puts that run once even if they are repeated, as the client library does. `go client` uses
 * the locks of etcd's own client; {@link LockStyle} describes the other drivers for locks.
 */
export type DriverName = 'frames' | 'numbered' | 'grpc' | 'go client' | LockStyle;

/**
 * `mutex` is `@lockstep/locks` as in an application, and `released mutex` that of a release.
 * `v3lock` is etcd's lock service with prepared frames.
 */
export const lockStyles = ['mutex', 'released mutex', 'v3lock'] as const;
export type LockStyle = (typeof lockStyles)[number];

/** A lock of another library: etcd's Go client, or a package of npm. */
export type OtherLock =
  | { readonly library: 'go'; readonly program: string }
  | { readonly library: 'etcd3' }
  | { readonly library: 'redlock'; readonly commandTimeoutMs?: number };

/** A period of wall-clock time, in milliseconds since 1970. */
export interface Window {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Latencies {
  /** The responses (or delivered events) within the window. */
  readonly operations: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  /** The responses within one second after the first request. */
  readonly firstSecondOperations: number;
  /** The latency of the first response. */
  readonly firstMs: number;
  /** The median latency of the first 100 responses. */
  readonly first100Ms: number;
}

export interface DriverReport extends Latencies {
  /** All acknowledged puts from start to end, to compare with the store's revision. */
  readonly answeredPuts: number;
  /**
   * The limit of other writes, such as registrations of clients, which a gateway writes to etcd.
   */
  readonly otherWritesMax: number;
}

export interface Run extends Omit<Latencies, 'operations'> {
  readonly operationsPerSecond: number;
  /** CPU time of all member processes per operation, in microseconds. */
  readonly serverMicrosPerOperation: number;
  /** CPU seconds per second of the measurement. */
  readonly serverCores: number;
  readonly driverCores: number;
  /** CPU that other processes used or the hypervisor took during the measurement, in cores. */
  readonly otherCores: number;
  readonly serverMebibytes: number;
  /** Whether the driver used more CPU than the members, and so may have limited the result. */
  readonly isVoid: boolean;
  /** Whether other processes used the machine, which makes the result unreliable. */
  readonly isNoisy: boolean;
  /** Only with `--shares`. */
  readonly shares?: Shares | undefined;
}

export interface Row {
  readonly scenario: Scenario;
  readonly system: MeasuredSystem;
  readonly load: LoadStyle;
  readonly runs: Run[];
  /** A sentence for each failed run. */
  readonly failures: string[];
}
