// Types for scanning keys. They are separate from key-index.ts, whose declarations use a
// `sorted-btree` type that CommonJS programs cannot resolve.
import type { ByteString } from '@lockstep/client/protocol';
import type { KeyRange } from '../model.ts';
import type { Versions } from './key-history.ts';

export type Visit<Value = Versions> = (value: Value, key: ByteString) => boolean;

/** Like `KeyIndex.walk`, but scans a snapshot of the index that later writes don't affect. */
export type SnapshotScan = (
  range: KeyRange,
  after: ByteString,
  visit: Visit,
) => ByteString | undefined;
