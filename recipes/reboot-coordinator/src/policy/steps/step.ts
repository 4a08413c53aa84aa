import type { RegisteredHost, Slot } from '../records/host-phases.ts';
import type { FailureRecord, HistoryKind } from '../records/record-types.ts';

/** A change to a host, written in one transaction that is conditional on its record's revision. */
export interface Step {
  readonly host: RegisteredHost;
  /** The kind of the history row. If undefined, no row is written. */
  readonly kind?: HistoryKind | undefined;
  readonly reason?: string | undefined;
  /**
   * A failure to record, which counts toward halting the rollout and blocking its version. It
   * replaces one with the same `id`.
   */
  readonly failure?: (Omit<FailureRecord, 'host' | 'group'> & { readonly id: string }) | undefined;
  readonly releases?: Slot | undefined;
  /** Whether to delete the operator's reboot request. An agent does that itself after booting. */
  readonly endsManualReboot?: boolean | undefined;
}
