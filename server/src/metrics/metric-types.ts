/**
 * The values that a member collects for monitoring. Counters start at 0 with the process and only
 * increase; durations are in seconds. The metric names are in `api/metrics`.
 *
 * A metrics registry would be a dependency, and would mix the values of members in one process.
 */
import type { HistogramReading } from './histogram.ts';

/** The requests for keys, leases and watches that a member has completed since its start. */
export interface RequestTotals {
  /** The time of the reading by a monotonic clock of the member, in whole milliseconds. */
  readonly atMs: number;
  /** Request counts by duration, in the buckets of `lockstep_request_duration_seconds`. */
  readonly counts: readonly number[];
}

export interface PeerReading {
  readonly memberId: string;
  readonly sentBytes: number;
  readonly receivedBytes: number;
  /** Messages that were dropped because the link was down or its queue was full. */
  readonly sendFailures: number;
  readonly roundTripSeconds: HistogramReading;
  /** The peer's request totals, from its last ping. Undefined until it serves requests. */
  readonly requests: RequestTotals | undefined;
}

/** Counters of a store that its status does not contain. */
export interface StoreReadings {
  readonly leaderChanges: number;
  readonly proposalsPending: number;
  readonly proposalsFailed: number;
  /** ReadIndex rounds that were repeated because no answer arrived. */
  readonly slowReadIndexes: number;
  /**
   * Operations run by this member: writes on every member, reads only on the member that received
   * the request.
   */
  readonly operations: {
    readonly puts: number;
    readonly ranges: number;
    readonly deletes: number;
    readonly txns: number;
  };
  readonly leases: {
    readonly granted: number;
    readonly renewed: number;
    /** Includes expired leases, as in etcd. */
    readonly revoked: number;
    readonly expired: number;
  };
  readonly hashChecks: {
    readonly passed: number;
    /** Number of members whose hash differed. */
    readonly mismatches: number;
  };
  /** How often another member no longer had entries that it had confirmed to this member. */
  readonly diskLosses: number;
  /** How often this member made the cluster discard history for lack of space. */
  readonly earlyDiscards: number;
  readonly pendingVoters: number;
  readonly archiveBytes: number;
  /** Infinity if the disk does not report its size. */
  readonly diskFreeBytes: number;
  readonly snapshots: {
    readonly saved: number;
    readonly sent: number;
    readonly installed: number;
    readonly saveSeconds: HistogramReading;
  };
  readonly logWriteSeconds: HistogramReading;
  readonly watchStreams: number;
  /** Watches that still read past events from the history. */
  readonly watchesBehind: number;
  readonly peers: readonly PeerReading[];
}

export interface RequestReading {
  readonly method: string;
  /** Number of requests by error code, or `ok`. */
  readonly outcomes: ReadonlyMap<string, number>;
  readonly seconds: HistogramReading;
}

/** The requests to a member over all its APIs. */
export interface ServiceReadings {
  readonly requests: readonly RequestReading[];
  /**
   * Error responses by code, including responses to requests that were too malformed to have a
   * method.
   */
  readonly errorAnswers: ReadonlyMap<string, number>;
  readonly watchEnds: ReadonlyMap<string, number>;
  /** When the last backup was sent completely, in milliseconds since 1970. */
  readonly backupSentAtMs: number | undefined;
}

export interface GrpcCallReading {
  /** `unary`, `server_stream` or `bidi_stream`. */
  readonly type: string;
  readonly service: string;
  readonly method: string;
  readonly started: number;
  /** Number of finished calls by name of the status code. */
  readonly handled: ReadonlyMap<string, number>;
  readonly seconds: HistogramReading;
}

/** Calls of etcd's API, by gRPC and by the JSON gateway. */
export interface GrpcReadings {
  readonly calls: readonly GrpcCallReading[];
  /** Size of the messages without gRPC framing. */
  readonly receivedBytes: number;
  readonly sentBytes: number;
}

export interface ApiReadings {
  readonly webSockets: number;
  readonly unsentBytes: number;
}

export interface CertificateReading {
  readonly port: 'client' | 'peer' | 'upstream';
  /** Which certificate this is: `own` or `ca`. */
  readonly certificate: string;
  /** When the certificate becomes valid, in Unix seconds. */
  readonly startsSeconds: number;
  /** When the certificate expires, in Unix seconds. */
  readonly expiresSeconds: number;
}

export interface ProcessReadings {
  readonly residentBytes: number;
  readonly heap: HeapReadings;
  /** User and system time. */
  readonly cpuSeconds: number;
  /** When the process started, in Unix seconds. */
  readonly startSeconds: number;
  /** Undefined if the operating system does not report it. */
  readonly openFiles: number | undefined;
  /** Undefined if there is no limit, or the operating system does not report it. */
  readonly openFilesMax: number | undefined;
  readonly eventLoopDelaySeconds: HistogramReading;
  /** Lines of the log that could not be written. */
  readonly lostLogLines: number;
  /** The Node version. */
  readonly runtime: string;
  readonly certificates: readonly CertificateReading[];
}

/** The old generation of the JavaScript heap. */
export interface HeapReadings {
  /** Includes garbage. */
  readonly usedBytes: number;
  /** What the last full collection left; undefined before the first one. */
  readonly liveBytes: number | undefined;
  readonly limitBytes: number;
}
