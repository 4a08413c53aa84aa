import type { Header, MemberId } from './model.ts';

/** Rate and latency of key, lease and watch requests during one interval. */
export interface RequestRate {
  readonly perSecond: number;
  /** Median latency. Absent if there were no requests. */
  readonly medianMs?: number | undefined;
  /** 99th percentile latency. Absent if there were no requests. */
  readonly p99Ms?: number | undefined;
}

export interface RequestSample {
  /** End of the interval on the member's wall clock, in milliseconds since the Unix epoch. */
  readonly timeMs: number;
  readonly cluster: RequestRate;
  /** Members with no data for this interval are omitted. */
  readonly members: readonly (RequestRate & { readonly memberId: MemberId })[];
}

export interface RequestRatesResult {
  readonly header: Header;
  /** Samples from the last ten minutes, oldest first. */
  readonly samples: readonly RequestSample[];
}
