import type { DriverReport, Endpoint, LockStyle, StoreName, Window } from '../model.ts';

/** The task of a driver process, as JSON. */
export type Job = LoadJob | WatchJob | LockJob;

/** Sends puts or gets, with at most `inFlight` requests in flight on each connection. */
export interface LoadJob {
  readonly kind: 'load';
  readonly system: StoreName;
  readonly operation: 'put' | 'get';
  /** One connection is opened for each entry. */
  readonly endpoints: readonly Endpoint[];
  readonly inFlight: number;
  /** The requests use keys 0 to `keys` - 1 in turn. */
  readonly keys: number;
  readonly valueBytes: number;
  /** Whether puts have numbers, as those of the client library. Only for puts to Lockstep. */
  readonly isNumbered: boolean;
}

/** Watches one key, and writes that key as fast as every connection receives the events. */
export interface WatchJob {
  readonly kind: 'watch';
  readonly system: StoreName;
  readonly writer: Endpoint;
  /** One connection is opened for each entry. */
  readonly endpoints: readonly Endpoint[];
  readonly watchesPerConnection: number;
  /** The limit of puts that were sent but not yet delivered to every watch. */
  readonly putsUnderWay: number;
}

/** Acquires and releases locks repeatedly; all workers share one connection and one lease. */
export interface LockJob {
  readonly kind: 'lock';
  readonly style: LockStyle;
  readonly endpoint: Endpoint;
  readonly workers: number;
  /**
   * Whether all workers contend for one lock, also those of other processes. Otherwise each has its
   * own.
   */
  readonly isContended: boolean;
  /** How long a worker holds its lock. */
  readonly taskMs: number;
  /** Locks per second of each worker; 0 for as many as possible. */
  readonly rate: number;
}

export type ToDriver =
  | { readonly type: 'start'; readonly job: Job }
  | { readonly type: 'stop'; readonly window: Window };

export type FromDriver =
  | { readonly type: 'running' }
  | { readonly type: 'report'; readonly report: DriverReport }
  | { readonly type: 'failed'; readonly reason: string };

export interface Task {
  /** Resolves when all connections are open. */
  connect(): Promise<void>;
  /** Sends the first requests. */
  start(): void;
  /** Stops new requests, waits for requests in flight, and returns the report. */
  stop(window: Window): Promise<DriverReport>;
}
