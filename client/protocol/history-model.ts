import type { WireBytes } from './bytes.ts';
import type { Header, KeySelector, WireKeyValue } from './model.ts';
import type { WireEvent } from './watch-model.ts';

export interface HistoryParams extends KeySelector {
  /** The latest revision to return; 0 or absent for the current one. */
  readonly revision?: number | undefined;
  /** Of `revision` itself, return only the keys after this key. */
  readonly after?: WireBytes | undefined;
  /** Maximum number of changes; 0 or absent: as many as fit into the chunk. */
  readonly limit?: number | undefined;
  readonly keysOnly?: boolean | undefined;
}

export interface HistoryResult {
  readonly header: Header;
  /** The latest first, and those of one revision by key. */
  readonly events: readonly WireEvent[];
  readonly more: boolean;
  /** Keys that were deleted up to this revision may be missing. */
  readonly completeRevision: number;
}

/** Has either `revision` or `time`. */
export interface RecallParams extends KeySelector {
  readonly revision?: number | undefined;
  /** In seconds since 1970. */
  readonly time?: number | undefined;
  /** From the result of the previous chunk. */
  readonly after?: WireBytes | undefined;
}

export interface RecallResult {
  readonly header: Header;
  readonly kvs: readonly WireKeyValue[];
  /** For each key whose history does not go back that far, its oldest version without the value. */
  readonly unknown: readonly WireKeyValue[];
  /** The value for `after` in the next request; absent in the last chunk. */
  readonly after?: WireBytes | undefined;
  /** False if keys may be missing that were deleted since. */
  readonly complete: boolean;
}
