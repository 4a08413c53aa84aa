import type { WireBytes } from './bytes.ts';
import type { Header } from './model.ts';

export interface UsageParams {
  /** Counts only the keys that start with these bytes; by default, all keys. */
  readonly under?: WireBytes | undefined;
}

/** The memory that a set of keys takes, as the quota counts it [W-89]. */
export interface WireUsage {
  /** The number of existing keys. */
  readonly keys: number;
  /** The existing keys with their current values. */
  readonly bytes: number;
  /** Earlier values and deleted keys, including archived ones. */
  readonly historyBytes: number;
  /** The existing key that was created last, cut off after 1,024 bytes. */
  readonly newestKey?: WireBytes | undefined;
}

export interface WireFolderUsage extends WireUsage {
  /** Ends with "/", unless it was cut off after 1,024 bytes. */
  readonly folder: WireBytes;
}

export interface UsageResult {
  readonly header: Header;
  /** The largest folders one level below `under`, largest first. */
  readonly folders: readonly WireFolderUsage[];
  /** The sum of the folders that aren't listed, and their number. */
  readonly otherFolders: WireUsage & { readonly count: number };
  /** The keys that are in none of these folders. */
  readonly directKeys: WireUsage;
  readonly total: WireUsage;
  /** True if the caller may read only a part of the range, so that only that part was counted. */
  readonly partial: boolean;
}
