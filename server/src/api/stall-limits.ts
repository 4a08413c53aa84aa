/** How long a client may read none of its pending data before it is disconnected. */
export interface StallLimits {
  readonly stallMs: number;
  /** The limit for a client whose large response keeps other clients' reads waiting. */
  readonly blockingMs: number;
}
