import type { ByteString } from '@lockstep/client/protocol';
import type { KeyRange } from './model.ts';

/** The estimated memory of a set of keys, as the quota counts it. */
export interface Usage {
  readonly keys: number;
  /** The existing keys with their current values. */
  readonly bytes: number;
  /** Earlier values and deleted keys, in the store and in the archive. */
  readonly historyBytes: number;
  /** The existing key that was created last; empty if there is none. */
  readonly newestKey: ByteString;
}

export interface FolderUsage {
  readonly folder: ByteString;
  readonly usage: Usage;
}

export interface UsageRequest {
  /** Empty for all keys. */
  readonly prefix: ByteString;
}

export interface UsageReport {
  /** The largest folders one level below the prefix, largest first. */
  readonly folders: readonly FolderUsage[];
  readonly otherFolders: Usage;
  readonly otherFolderCount: number;
  /** The keys without a slash after the prefix. */
  readonly directKeys: Usage;
  readonly total: Usage;
}

export interface UsageReply extends UsageReport {
  /** The ranges that were counted: the parts of the prefix that the user may read. */
  readonly ranges: readonly KeyRange[];
  readonly isPartial: boolean;
}
