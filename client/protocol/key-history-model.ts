import type { WireBytes } from './bytes.ts';
import type { Header, KeySelector, WireKeyValue } from './model.ts';
import type { WireEvent } from './watch-model.ts';

export interface HistoryParams extends KeySelector {
  /** The latest revision to return; 0 or absent for the current one. */
  readonly revision?: number | undefined;
  /** Within `revision` itself, return only the keys after this one. */
  readonly after?: WireBytes | undefined;
  /** Maximum number of changes; 0 or absent: as many as fit into the chunk. */
  readonly limit?: number | undefined;
  readonly keysOnly?: boolean | undefined;
}

export interface HistoryResult {
  readonly header: Header;
  /** Newest first, and in key order within a revision. */
  readonly events: readonly WireEvent[];
  readonly more: boolean;
  /** The history is complete after this revision. Keys deleted at or before it may be missing. */
  readonly completeRevision: number;
}

/** Has either `revision` or `time`. */
export interface RecallParams extends KeySelector {
  readonly revision?: number | undefined;
  /** In seconds since 1970. */
  readonly time?: number | undefined;
  /** The pagination cursor from the previous chunk's result. */
  readonly after?: WireBytes | undefined;
}

export interface RecallResult {
  readonly header: Header;
  readonly kvs: readonly WireKeyValue[];
  /** For each key whose history does not go back that far, its oldest version without the value. */
  readonly unknown: readonly WireKeyValue[];
  /** The value for `after` in the next request; absent in the last chunk. */
  readonly after?: WireBytes | undefined;
  /** False if keys that have since been deleted may be missing. */
  readonly complete: boolean;
}
