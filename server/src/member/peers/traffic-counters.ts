import { exponentialBuckets, Histogram } from '../../metrics/histogram.ts';
import type { RequestTotals } from '../../metrics/metric-types.ts';

/** Bucket limits in seconds: 0.1 ms to 3.3 s, as in etcd. */
const roundTripSeconds = exponentialBuckets(0.0001, 16);

/** Traffic between this member and another member, on all their links. */
export class PeerTraffic {
  sentBytes = 0;
  receivedBytes = 0;
  sendFailures = 0;
  /** The request counts that the other member last reported. */
  requests: RequestTotals | undefined;
  readonly roundTrip = new Histogram(roundTripSeconds);
}
