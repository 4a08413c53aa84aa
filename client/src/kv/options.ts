import type {
  DeleteRangeParams,
  DeleteRangeResult,
  Header,
  KeySelector,
  PutParams,
  PutResult,
  RangeParams,
  RangeResult,
} from '@lockstep/client/protocol';
import type { CallOptions } from '../calls/call.ts';
import type { KeyValue } from './key-value.ts';

export interface PutOptions
  extends CallOptions,
    Omit<PutParams, 'key' | 'value' | 'ignoreValue' | 'once'> {
  /**
   * Write only if this is the key's current modRevision. Use 0 to require that the key does not
   * exist. `undefined` is rejected, because it usually stands for a key that was missing.
   */
  readonly ifRevision?: number;
}

/** Keeps the key's current value; the key must exist. */
export interface KeepValueOptions extends PutOptions {
  readonly ignoreValue: true;
}

export interface ReadOptions extends CallOptions {
  /** Read the keys as of this revision. Default: the current revision. */
  readonly revision?: number | undefined;
  /**
   * Read the member's local state, without a quorum. The result may be stale, but never older than
   * what this client has already read.
   */
  readonly serializable?: boolean | undefined;
}

export interface RangeOptions
  extends ReadOptions,
    Omit<RangeParams, keyof KeySelector | keyof ReadOptions | 'minRevision'> {}

export interface ScanOptions extends ReadOptions {
  readonly limit?: number | undefined;
  readonly keysOnly?: boolean | undefined;
  /** Read only the queue entries of the lock or election with this prefix. */
  readonly queueOnly?: boolean | undefined;
}

export interface DeleteOptions
  extends CallOptions,
    Omit<DeleteRangeParams, keyof KeySelector | 'once'> {
  /** Delete a single key only if this is its current modRevision. */
  readonly ifRevision?: number;
}

export interface PutReply extends Omit<PutResult, 'prevKv'> {
  readonly prevKv: KeyValue | undefined;
}

export interface RangeReply extends Omit<RangeResult, 'kvs'> {
  readonly kvs: readonly KeyValue[];
}

export interface DeleteReply extends Omit<DeleteRangeResult, 'prevKvs' | 'prevKvsOmitted'> {
  readonly prevKvs: readonly KeyValue[];
  /** True if `prevKvs` is empty because the deleted pairs exceed the maximum response size. */
  readonly prevKvsOmitted: boolean;
}

export interface CompactOptions extends CallOptions {
  /** Wait until the member has freed the memory of the compacted revisions. */
  readonly physical?: boolean | undefined;
  /**
   * Allow a future revision. The store then continues from that revision. Use this when the cluster
   * replaces a store whose revisions clients have saved.
   */
  readonly advance?: boolean | undefined;
}

export interface HeaderReply {
  readonly header: Header;
}
