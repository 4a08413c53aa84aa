import type { RegisteredHost, Slot } from '../records/phases.ts';
import type { FailureRecord, HistoryKind } from '../records/records.ts';

/** A change of a host, written in one transaction that compares the revision of its record. */
export interface Step {
  readonly host: RegisteredHost;
  /** The kind of the history row. If undefined, no row is written. */
  readonly kind?: HistoryKind | undefined;
  readonly reason?: string | undefined;
  /** A failure that counts for the breaker and against its version. It replaces one with the same `id`. */
  readonly failure?: (Omit<FailureRecord, 'host' | 'group'> & { readonly id: string }) | undefined;
  readonly releases?: Slot | undefined;
  /** Whether the order to reboot the host ends. An agent ends it itself, after the boot. */
  readonly endsOrder?: boolean | undefined;
}
